"""Checks the chart's objects, or runs its pods as processes. check-kubernetes.sh starts it."""

import fcntl
import json
import os
import re
import shutil
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPConnection, HTTPSConnection
from pathlib import Path
from typing import Any

import kubernetes_validate
import yaml  # type: ignore[import-untyped,unused-ignore]

DEPLOY = Path(__file__).resolve().parent
CASES = yaml.safe_load((DEPLOY / "check_chart.yaml").read_text())
WAIT_S = 90  # CI runs this beside all other tests.


def run(*command: str, **options: Any) -> str:
    done = subprocess.run(command, capture_output=True, text=True, timeout=WAIT_S, check=False, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return str(done.stdout)


def until(what: str, holds: Callable[[], object]) -> None:
    end = time.monotonic() + WAIT_S
    while not holds():
        assert time.monotonic() < end, f"waited in vain for {what}"
        time.sleep(0.1)


def shown(start: str) -> str:
    """The example of the manual that begins so."""
    blocks = re.findall(r"```\w+\n(.*?)```", (DEPLOY.parent / "docs/kubernetes.md").read_text(), re.DOTALL)
    [block] = [str(block) for block in blocks if block.startswith(start)]
    return block


def render(values: object, name: str = "vicinal") -> list[Any]:
    flags = ["--kube-version=1.27.0", "--namespace=default", "--values=-"]
    text = run(os.environ["HELM"], "template", name, str(DEPLOY / "chart"), *flags, input=json.dumps(values))
    return list(yaml.safe_load_all(text))


def one(objects: list[Any], kind: str, name: str | None = None) -> Any:
    [found] = [item for item in objects if item["kind"] == kind and name in (None, item["metadata"]["name"])]
    return found


class Pod:
    """Stands in for the kubelet: a mount becomes a folder, and 0.0.0.0 an address on loopback."""

    def __init__(self, objects: list[Any], number: int, kind: str = "StatefulSet") -> None:
        owner = one(objects, kind)
        self.spec = owner["spec"]["template"]["spec"]
        self.container = self.spec.get("initContainers", self.spec["containers"])[0]
        self.name, self.ip = f"{owner['metadata']['name']}-{number}", f"127.0.0.{number + 2}"
        self.places = {"0.0.0.0": self.ip}
        volumes = {volume["name"]: volume for volume in self.spec["volumes"]}
        volumes |= {claim["metadata"]["name"]: {} for claim in owner["spec"].get("volumeClaimTemplates", [])}
        for mount in self.container["volumeMounts"]:
            claim = volumes[mount["name"]].get("persistentVolumeClaim")
            folder = Path("claims", claim["claimName"]) if claim else Path(self.name, mount["name"])
            self.places[mount["mountPath"]] = str(folder.absolute())
        for mount in self.container["volumeMounts"]:
            folder, volume = Path(self.places[mount["mountPath"]]), volumes[mount["name"]]
            folder.mkdir(parents=True, exist_ok=True)
            if "secret" in volume:
                for file in Path("secrets", volume["secret"]["secretName"]).iterdir():
                    (folder / file.name).unlink(missing_ok=True)
                    Path(shutil.copy(file, folder)).chmod(volume["secret"]["defaultMode"])
            if "configMap" in volume:
                for name, text in one(objects, "ConfigMap", volume["configMap"]["name"])["data"].items():
                    (folder / name).write_text(self.here(text))
        fields = {"metadata.name": self.name, "metadata.namespace": "default"}
        fields["metadata.labels['topology.kubernetes.io/zone']"] = f"zone-{number}"
        env = dict(re.findall(r"^(?:ENV| ) +(VICINAL_\w+)=(\S+)", (DEPLOY / "Dockerfile").read_text(), re.MULTILINE))
        for variable in self.container.get("env", []):
            value = variable.get("value") or fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
            env[variable["name"]] = re.sub(r"\$\((\w+)\)", lambda name: env[name[1]], value)
        self.env = {name: self.here(value) for name, value in env.items()} | {"PATH": os.environ["PATH"]}
        self.command = [self.here(word) for word in self.container.get("command", ["vicinal"]) + self.container["args"]]
        self.ports = {port["name"]: port["containerPort"] for port in self.container.get("ports", [])}

    def here(self, text: str) -> str:
        return re.sub(rf"(?<![^\s=])({'|'.join(self.places)})(?![\w-])", lambda place: self.places[place[1]], text)

    def start(self) -> subprocess.Popen[bytes]:
        with open(f"{self.name}.log", "a") as log:
            return subprocess.Popen(self.command, env=self.env, stdout=log, stderr=log)

    def passes(self, probe: str) -> bool:
        get, seconds = self.container[probe]["httpGet"], self.container[probe]["timeoutSeconds"]
        with closing(HTTPConnection(self.ip, self.ports[get["port"]], seconds)) as connection:
            try:
                connection.request("GET", get["path"])
                return connection.getresponse().status == 200
            except (ConnectionError, TimeoutError):
                return False


def check_values(values: Any) -> None:
    objects = render(values, "db")
    for item in objects:
        assert item["metadata"]["name"].startswith("db"), item
        if item["kind"] not in ("Certificate", "PodMonitor", "PrometheusRule"):
            for version in ("1.27", "1.37"):
                kubernetes_validate.validate(item, version, strict=True)
    for number in (1, 2):
        pod = Pod(objects, number)
        settings = yaml.safe_load(run(*pod.command, "--check", env=pod.env))
        every_s = values.get("snapshots", {}).get("everySeconds", 0) if number < 2 else 0
        assert settings["snapshots"]["every_s"] == every_s, settings["snapshots"]
        pause_s = int(pod.container["lifecycle"]["preStop"]["exec"]["command"][1])
        assert pod.spec["terminationGracePeriodSeconds"] > pause_s + 2 + settings["server"]["shutdown_grace_ms"] / 1000


def key_pod(objects: list[Any]) -> Any:
    return yaml.safe_load(one(objects, "ConfigMap", "vicinal-admin-key")["data"]["pod"])


def check_pod_values(objects: list[Any], values: Any) -> None:
    node, job = (one(objects, kind)["spec"]["template"] for kind in ("StatefulSet", "Job"))
    for pod in (node, job, key_pod(objects)):
        assert pod["metadata"]["labels"].items() > values["podLabels"].items()
        assert pod["spec"]["priorityClassName"] == values["priorityClassName"]
        assert pod["spec"]["affinity"]["nodeAffinity"] == values["affinity"]["nodeAffinity"]
        assert pod["spec"]["securityContext"].items() > values["podSecurityContext"].items()
        assert "fsGroup" not in pod["spec"]["securityContext"]
    assert "podAntiAffinity" in node["spec"]["affinity"]
    assert job["metadata"]["annotations"] == values["job"]["podAnnotations"]
    [key] = job["spec"]["containers"]
    assert key["command"] == ["sleep", "900"] and key["resources"] == values["job"]["resources"]


def check_objects() -> None:
    right = [*CASES["right"].values(), yaml.safe_load(shown("# values.yaml"))]
    for values in right:
        check_values(values)
    for pattern, values in CASES["wrong"].items():
        try:
            render(values)
        except AssertionError as refusal:
            assert re.search(pattern, str(refusal)), refusal
        else:
            raise AssertionError(f"the chart takes {values}")
    spec = one(render({}), "StatefulSet")["spec"]
    assert {field: spec[field] for field in CASES["fixed"]} == CASES["fixed"], "no cluster could take this upgrade"

    objects = render(CASES["right"]["most"])
    check_pod_values(objects, CASES["right"]["most"])
    names = re.findall(r"DNS:([\w.*-]+)", shown("names="))
    assert one(objects, "Certificate")["spec"]["dnsNames"] == [*names, "db.example.com"]
    policy = one(objects, "NetworkPolicy")["spec"]
    [peers] = [rule["from"] for rule in policy["ingress"] if {"port": 7880} in rule["ports"]]
    assert policy["podSelector"] == spec["selector"]
    assert peers == [{"podSelector": {"matchLabels": {"app.kubernetes.io/name": "vicinal"}}}]
    [endpoint] = one(objects, "PodMonitor")["spec"]["podMetricsEndpoints"]
    job, alerts = f'job="{endpoint["relabelings"][0]["replacement"]}"', one(objects, "PrometheusRule")["spec"]
    for rule in (rule for group in alerts["groups"] for rule in group["rules"]):
        assert rule["expr"].count(job) == len(re.findall(r"\bvicinal_|\bup\b", rule["expr"])), rule
        rule["expr"] = re.sub(f"{{{job}}}|{job},", "", rule["expr"])
    assert alerts == yaml.safe_load((DEPLOY / "prometheus/alerts.yaml").read_text().replace('{job="vicinal"}', ""))
    print(f"kubernetes: {len(right)} sets of values are valid, and {len(CASES['wrong'])} are refused")


def make_network(pods: list[Pod]) -> None:
    with socket.socket() as handle:
        flags = struct.unpack("16sH22x", fcntl.ioctl(handle, 0x8913, struct.pack("40s", b"lo")))[1]  # SIOCGIFFLAGS
        assert not flags & 1, "loopback is up, so this is no new namespace: run check-kubernetes.sh"
        fcntl.ioctl(handle, 0x8914, struct.pack("16sH22x", b"lo", flags | 1))  # SIOCSIFFLAGS
    # The Service and `kubectl port-forward` lead to the last pod.
    hosts = {f"{pod.name}.vicinal-peers": pod.ip for pod in pods} | dict.fromkeys(["vicinal", "localhost"], pods[-1].ip)
    Path("hosts").write_text("".join(f"{ip} {name} {name}.default.svc\n" for name, ip in hosts.items()))
    run("mount", "--bind", "hosts", "/etc/hosts")


def client(command: str, address: str = "vicinal:7878") -> str:
    return run("vicinal", *command.split(), f"--address={address}", "--ca=tls.crt", "--key-file=admin.key")


def check_clients(objects: list[Any], pods: list[Pod]) -> None:
    assert "admin" in run("sh", "-ec", shown("export"))
    use = 'db.create("a", vector=vicinal.Vector(2, metric="l2")).insert({"id": [7], "vector": [[1, 0]]})'
    run(sys.executable, "-c", shown("import") + use, env={"VICINAL_KEY_FILE": "admin.key"})
    nodes = json.loads(client("cluster status --wait whole --nodes 3 --json"))["nodes"]
    assert sorted(node["zone"] for node in nodes) == ["given", "zone-1", "zone-2"], nodes
    for node in nodes:
        assert node["client_address"].startswith(f"{node['name']}.vicinal-peers."), node
        assert client("count -c a --consistency strong", node["client_address"]).split()[0] == "1"

    Path("secrets/vicinal-metrics").mkdir()
    client("keys create prometheus --role reader --out secrets/vicinal-metrics/key")
    [endpoint] = one(objects, "PodMonitor")["spec"]["podMetricsEndpoints"]
    tls, entry = endpoint["tlsConfig"], "secrets/{name}/{key}".format_map
    trust = ssl.create_default_context(cafile=entry(tls["ca"]["secret"]))
    key = Path(entry(endpoint["authorization"]["credentials"])).read_text().strip()
    with closing(HTTPSConnection(tls["serverName"], pods[-1].ports[endpoint["port"]], context=trust)) as connection:
        connection.request("GET", "/metrics", headers={"Authorization": f"Bearer {key}"})
        assert endpoint["scheme"] == "https" and b"vicinal_cluster_nodes" in connection.getresponse().read()


def check_servers() -> None:
    objects = render(CASES["right"]["servers"])
    pods, job = [Pod(objects, number) for number in range(3)], Pod(objects, 3, "Job")
    make_network(pods)
    servers = [pod.start() for pod in pods]
    try:
        until("live pods", lambda: all(pod.passes("livenessProbe") for pod in pods))
        assert not any(pod.passes("readinessProbe") for pod in pods), "no cluster is founded yet"
        run(*job.command, env=job.env)
        run(*job.spec["containers"][0]["command"])
        [volume] = key_pod(objects)["spec"]["volumes"]
        shutil.copy(Path("claims", volume["persistentVolumeClaim"]["claimName"], "admin.key"), ".")
        until("ready pods", lambda: all(pod.passes("readinessProbe") for pod in pods))
        check_clients(objects, pods)
        first = "vicinal-0.vicinal-peers.default.svc:7878"
        until("a backup", lambda: re.search(r'["/]a"', client("snapshot list --json", first)))

        run(*pods[0].container["lifecycle"]["preStop"]["exec"]["command"])
        servers[0].terminate()
        assert servers[0].wait(pods[0].spec["terminationGracePeriodSeconds"]) == 0
        assert client("count -c a --consistency strong").split()[0] == "1"
        create = 'db.create("later", vector=vicinal.Vector(2, metric="l2"))'
        run(sys.executable, "-c", shown("import") + create, env={"VICINAL_KEY_FILE": "admin.key"})
        until("a backup without the first pod", lambda: re.search(r'["/]later"', client("snapshot list --json")))
        servers[0] = pods[0].start()
        until("the pod's return", lambda: pods[0].passes("readinessProbe"))
    except Exception:
        print(run("tail", "-n", "20", *(f"{pod.name}.log" for pod in pods)), file=sys.stderr)
        raise
    finally:
        for server in servers:
            server.kill()
            server.wait()
    print("kubernetes: three servers answer the manual's clients over TLS, and backups go on without the first")


def prepare(program: Path) -> None:
    """Lays out the program, the Python client and the Secrets in the current folder."""
    kept = {"HELM": os.environ["HELM"], "PATH": f"{Path.cwd()}/bin:{os.environ['PATH']}", "HOME": str(Path.cwd())}
    os.environ.clear()
    os.environ.update(kept)
    Path("bin").mkdir()
    Path("bin/vicinal").symlink_to(program)
    shutil.copytree(DEPLOY.parent / "clients/python/vicinal", "vicinal")
    shutil.copy(program.with_name("libvicinal_python.so"), "vicinal/_native.so")
    run("sh", "-ec", shown("names="))
    cluster, certificate = {"cluster": run("vicinal", "cluster", "secret")}, Path("tls.crt").read_text()
    tls = {"tls.crt": certificate, "ca.crt": certificate, "tls.key": Path("tls.key").read_text()}
    secrets = dict.fromkeys(["vicinal", "db", "shared"], cluster) | dict.fromkeys(["vicinal-tls", "db-tls", "issued"], tls)
    for name, entries in secrets.items():
        Path("secrets", name).mkdir(parents=True)
        for entry, text in entries.items():
            Path("secrets", name, entry).write_text(text)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        prepare(Path(sys.argv[1]))
        {"objects": check_objects, "servers": check_servers}[sys.argv[2]]()
