"""The real server against the stand-in for the CUDA driver. `check.sh` runs this."""

import ctypes
import ctypes.util
import os
import random
import tempfile
import unittest
from functools import partial
from pathlib import Path
from typing import Any

from machine import DRIVER, Answers, Machine, Server, Vector, until, write_rows

GIB = 1 << 30
# Neither divides by the sizes of tiles and words.
ROWS, DIM = 701, 21
# Rows with which a device of 128 multiprocessors keeps many lists.
LARGE_ROWS = 12_000

# Collections, named by their element types. NVRTC takes seconds for each, and the other types
# make the same calls of the driver.
METRICS = {"f32": "l2", "f16": "cosine", "i8": "ip"}
# The queries of a batch, the rest of the request, and the kernel that must do it.
BATCHES: list[tuple[int, dict[str, Any], str]] = [
    (1, {"k": 300}, "flat_scan_{}_1"),
    (5, {"filter": {"text": "id >= 333"}}, "flat_scan_{}_8"),
    (11, {}, "flat_tiles_{}_32"),
    (67, {"k": 3}, "flat_tiles_{}_128"),
]


def vectors(count: int, element: str, seed: int) -> list[Vector]:
    draw = random.Random(seed)
    if element == "i8":
        return [[draw.randint(-128, 127) for _ in range(DIM)] for _ in range(count)]
    return [[draw.gauss(0, 1) for _ in range(DIM)] for _ in range(count)]


def queries(count: int, element: str = "f32") -> list[Vector]:
    return vectors(count, element, seed=2)


class OnStandIn(unittest.TestCase):
    """Every test gets a copy of one data directory. Compiled kernels are shared."""

    folder: Path
    first: Machine
    # What the CPU answers, by collection and number of queries.
    expected: dict[tuple[str, int], Answers]

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.first = Machine(
            cls.folder,
            cls.folder / "kernels",
            VICINAL_GPU__ENABLED="off",
            VICINAL_SEARCH__PROFILE_MACHINE="false",
        )
        cls.expected = {}
        with cls.first.server() as server:
            for name, metric in METRICS.items():
                cls.fill(server, name, vectors(ROWS, name, seed=1), name, metric)
                for count, more, _ in BATCHES:
                    cls.expected[name, count] = server.search(name, queries(count, name), **more)
        cls.first.slow_down()

    @classmethod
    def fill(
        cls,
        server: Server,
        name: str,
        rows: list[Vector],
        element: str,
        metric: str,
        index: str = "kind: FLAT",
    ) -> None:
        declaration = cls.folder / "collection.yaml"
        declaration.write_text(
            f"{{collection: {name}, id: int64, vectors: [{{name: vector, dimension: {DIM},"
            f" element: {element}, metric: {metric}, index: {{{index}}}}}]}}"
        )
        server.run("apply", "-f", str(declaration))
        file = write_rows(cls.folder / "rows.fbin", rows)
        server.run("import", "-c", name, "--wait-indexed", file)

    def machine(self, **variables: str) -> Machine:
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        machine = Machine(folder, self.folder / "kernels", **variables)
        machine.copy_data(self.first)
        return machine

    def check(self, server: Server, name: str, batch: int = 2) -> None:
        """The device answers a batch as the CPU did, bit for bit."""
        count, more, _ = BATCHES[batch]
        answers = server.on_device(name, queries(count, name), **more)
        self.assertEqual([len(ids) for ids, _ in answers], [more.get("k", 10)] * count)
        self.assertEqual(answers, self.expected[name, count])

    def test_exact_answers_are_those_of_the_cpu(self) -> None:
        machine = self.machine()
        with machine.server() as server:
            for name, metric in METRICS.items():
                for batch, (_, _, kernel) in enumerate(BATCHES):
                    earlier = len(machine.calls("run"))
                    self.check(server, name, batch)
                    ran = ["0", kernel.format("l2" if metric == "l2" else "dot"), name.upper()]
                    self.assertIn(ran, machine.calls("run")[earlier:])
        self.assertEqual({form for _, form in machine.calls("load")}, {"cubin"})

    def test_lists_are_trained_and_searched_on_the_device(self) -> None:
        machine, rows = self.machine(), vectors(ROWS, "f16", seed=1)
        # The server times both ways, and must find a scan of all rows slower.
        (machine.folder / "slow-flat_scan_l2_1-F16").touch()
        with machine.server() as server:
            for kind in ["IVF_FLAT", "IVF_RABITQ"]:
                name, index = kind.lower(), f"kind: {kind}, lists: 8, flat_below_rows: 1"
                self.fill(server, name, rows, "f16", "l2", index)
                found = server.on_device(name, rows[:3], "list_queries_total", params={"effort": 2})
                nearest = [(ids[0], scores[0]) for ids, scores in found]
                self.assertEqual(nearest, [(0, 0), (1, 0), (2, 0)])
            self.assertEqual(server.figure("builds_total"), 2)
        kernels = {"kmeans_assign_rows", "ivf_scan_rows_l2", "ivf_scan_codes"}
        self.assertLessEqual(kernels, {words[1] for words in machine.calls("run")})

    def test_a_graph_is_begun_on_the_device(self) -> None:
        machine, rows = self.machine(), vectors(ROWS, "f32", seed=1)
        with machine.server() as server:
            self.fill(server, "graph", rows, "f32", "l2", "kind: HNSW, flat_below_rows: 1")
            self.assertEqual(server.figure("builds_total"), 1)
            self.assertGreater(server.figure("build_seconds_sum"), 0)
            found = server.search("graph", queries(11), params={"effort": 200})
        exact = self.expected["f32", 11]
        shared = sum(len({*a} & {*b}) for (a, _), (b, _) in zip(found, exact, strict=True))
        self.assertGreaterEqual(shared, 0.95 * 11 * 10)

    def test_the_cpu_answers_for_a_lost_device(self) -> None:
        machine = self.machine()
        with machine.server() as server:
            self.check(server, "f32")
            (machine.folder / "fail").touch()
            self.assertEqual(server.search("f32", queries(11)), self.expected["f32", 11])
            until("the loss", lambda: server.figure("lost") == 1)

    def test_a_device_that_nvrtc_does_not_know_gets_ptx(self) -> None:
        machine = self.machine(STAND_IN_DEVICES="120")
        with machine.server() as server:
            self.check(server, "f32")
        self.assertEqual({form for _, form in machine.calls("load")}, {"ptx"})
        self.assertTrue(list((self.folder / "kernels").glob("flat-F32.compute_80.*.ptx")))

    def test_a_device_that_takes_no_kernels_is_not_used(self) -> None:
        machine = self.machine(STAND_IN_CUDA="11")
        self.assertIn("not newer than the driver", machine.refusal())
        self.assertIn("does not load kernels", machine.gpus()["no_gpu"])
        self.assertEqual(len(machine.calls("release")), len(machine.calls("retain")))
        machine.variables["VICINAL_GPU__ENABLED"] = "auto"
        with machine.server() as server:
            self.assertEqual(server.search("f32", queries(11)), self.expected["f32", 11])
        self.assertIn("searches use no GPU", machine.log())

    def test_a_number_names_one_device_whoever_is_busy(self) -> None:
        machine = self.machine(STAND_IN_DEVICES="86,busy 86 86", VICINAL_GPU__DEVICES="[1]")
        with machine.server() as server:
            self.check(server, "f32")
        self.assertEqual({words[0] for words in machine.calls("run")}, {"1"})
        self.assertIn("0000:11:00.0", machine.log())
        found = [(gpu["number"], gpu["address"]) for gpu in machine.gpus()["gpus"]]
        self.assertEqual(found, [(1, "0000:11:00.0")])
        self.assertEqual({number for number, _ in machine.calls("retain")}, {"1"})

    def test_no_device_takes_the_place_of_a_busy_one(self) -> None:
        machine = self.machine(STAND_IN_DEVICES="75 86,busy 86", VICINAL_GPU__DEVICES="[0, 1]")
        self.assertIn("GPU 0 (Stand-in 1 at 0000:11:00.0) cannot be used", machine.refusal())
        machine.variables |= {"VICINAL_GPU__ENABLED": "auto", "VICINAL_GPU__DEVICES": "[0]"}
        self.assertEqual(machine.gpus()["gpus"], [])
        machine.variables |= {"VICINAL_GPU__ENABLED": "required", "VICINAL_GPU__DEVICES": "[]"}
        self.assertEqual([gpu["name"] for gpu in machine.gpus()["gpus"]], ["Stand-in 2"])

    def test_two_devices_share_the_rows(self) -> None:
        machine = self.machine(STAND_IN_DEVICES="86 86")
        with machine.server() as server:
            for name in ["f32", "i8", "f32"]:
                self.check(server, name)
        self.assertEqual({words[0] for words in machine.calls("run")}, {"0", "1"})

    def test_the_budget_is_a_part_of_what_is_free(self) -> None:
        machine = self.machine(STAND_IN_DEVICES=f"86,used={6 * GIB}")
        with machine.server() as server:
            self.assertAlmostEqual(server.figure("budget_bytes") / GIB, 1.6, places=3)
        self.assertAlmostEqual(machine.gpus()["gpus"][0]["budget_bytes"] / GIB, 1.6, places=3)

    def test_a_look_at_the_machine_writes_nothing(self) -> None:
        machine = self.machine(VICINAL_GPU__KERNEL_DIRECTORY="")
        self.assertEqual(len(machine.gpus()["gpus"]), 1)
        self.assertFalse((machine.data / "kernels").exists())

    def test_the_lists_of_a_large_batch_are_bounded(self) -> None:
        machine = self.machine(STAND_IN_MULTIPROCESSORS="128")
        with machine.server() as server:
            self.fill(server, "large", vectors(LARGE_ROWS, "f32", seed=1), "f32", "l2")
            server.on_device("large", queries(1))
            # Its memory is taken before the launch, which would take this CPU a minute.
            (machine.folder / "fail").touch()
            server.search("large", queries(300), k=500)
            until("the launch", lambda: server.figure("lost") == 1)
        largest = max(int(size) for _, size in machine.calls("allocate"))
        self.assertTrue(128 < largest / (1 << 20) < 256 + 8, largest)

    def test_searches_go_on_while_kernels_are_compiled(self) -> None:
        machine = self.machine()
        with machine.server() as server:
            self.check(server, "f32")
            # Each is named by its last kernel.
            holds = [machine.folder / f"hold-{of}-F16" for of in ["flat_tiles_l2_32", "rerank_l2"]]
            for hold in holds:
                hold.touch()
            server.search("f16", queries(11))
            for hold in holds:
                until(hold.name, partial(machine.calls, hold.name))
                self.check(server, "f32")
                hold.unlink()
            self.check(server, "f16")

    def test_a_thread_that_waits_for_the_device_sleeps(self) -> None:
        machine, blocking_sync = self.machine(), "4"
        with machine.server():
            self.assertEqual(machine.calls("retain"), [["0", blocking_sync]])

    @unittest.skipIf(ctypes.util.find_library("nvrtc"), "this machine has an NVRTC of its own")
    def test_the_version_of_a_missing_nvrtc_is_named(self) -> None:
        machine = self.machine(LD_LIBRARY_PATH=DRIVER)
        self.assertIn("NVRTC 12 or later", machine.refusal())

    def test_the_stand_in_refuses_what_the_driver_refuses(self) -> None:
        machine = self.machine()
        with machine.server():
            pass  # its start compiles the image
        image = next((self.folder / "kernels").glob("select_topk.sm_86.*")).read_bytes()
        os.environ["STAND_IN_FOLDER"] = str(machine.folder)
        cuda, ref, size = ctypes.CDLL(f"{DRIVER}/libcuda.so.1"), ctypes.byref, ctypes.c_size_t
        context, stream, memory, module, kernel = (ctypes.c_void_p() for _ in range(5))
        invalid_value, invalid_context = 1, 201
        self.assertEqual(cuda.cuInit(0) or cuda.cuDevicePrimaryCtxRetain(ref(context), 0), 0)
        self.assertEqual(cuda.cuMemAlloc_v2(ref(memory), size(100)), invalid_context)
        made = [
            cuda.cuCtxSetCurrent(context),
            cuda.cuMemAlloc_v2(ref(memory), size(100)),
            cuda.cuStreamCreate(ref(stream), 1),
            cuda.cuModuleLoadData(ref(module), image),
            cuda.cuModuleGetFunction(ref(kernel), module, b"select_topk_merge"),
        ]
        self.assertEqual(made, [0] * 5)
        arguments = (ctypes.c_char_p * 1)(bytes(64))

        def launch(grid_y: int = 1, threads: int = 256, shared_bytes: int = 0) -> Any:
            shape = (1, grid_y, 1, threads, 1, 1, shared_bytes)
            return cuda.cuLaunchKernel(kernel, *shape, stream, arguments, None)

        refused = [
            cuda.cuMemcpyHtoDAsync_v2(memory, bytes(101), size(101), stream),
            launch(grid_y=65_536),
            launch(threads=512),
            # The kernel has 32 KiB of its own.
            launch(shared_bytes=17 * 1024),
            cuda.cuFuncSetAttribute(kernel, 8, 68 * 1024),
        ]
        self.assertEqual(refused, [invalid_value] * 5)
        self.assertEqual(len(machine.calls("broken")), 6)
        allowed = cuda.cuFuncSetAttribute(kernel, 8, 17 * 1024)
        self.assertEqual(allowed or launch(shared_bytes=17 * 1024), 0)


if __name__ == "__main__":
    unittest.main()
