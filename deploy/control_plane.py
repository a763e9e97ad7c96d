"""A Kubernetes without machines, on loopback: etcd, the API server and the controllers, with files in the current folder."""

import json
import os
import secrets
import signal
import socket
import ssl
import subprocess
import tempfile
import time
from collections.abc import Callable
from contextlib import closing
from datetime import datetime
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

WAIT_S = 600  # CI runs this at the lowest priority. It is less than a job that sleeps would take.
STARTS_MAX = 5  # Kubernetes' programs give up when a step of their start is slow, and expect a restart.
CONTROLLERS = "statefulset,job,resourcequota,serviceaccount,garbagecollector,disruption"


class Daemon:
    def __init__(self, *command: str) -> None:
        self.command = command
        self.log = Path(f"{command[0]}.log")
        self.start_count = 0
        self.process = self.start()

    def start(self) -> subprocess.Popen[bytes]:
        self.start_count += 1
        with self.log.open("a") as log:
            return subprocess.Popen(self.command, stdout=log, stderr=log)

    def keep_running(self) -> None:
        if self.process.poll() is not None:
            assert self.start_count < STARTS_MAX, f"{self.command[0]} keeps ending"
            print(f"kubernetes: {self.command[0]} ended with {self.process.returncode}, and starts again")
            self.process = self.start()


class ControlPlane:
    def __init__(self) -> None:
        self.daemons: list[Daemon] = []
        self.token = secrets.token_hex()
        # On an address of its own, the servers of other tests do not take the port meanwhile.
        self.host = f"127.250.{secrets.randbelow(256)}.{1 + secrets.randbelow(254)}"
        with socket.create_server((self.host, 0)) as listener:
            self.port = listener.getsockname()[1]
        certify = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=api -keyout api.key -out api.crt"
        subprocess.run([*certify.split(), "-addext", f"subjectAltName=IP:{self.host}"], check=True, capture_output=True)
        self.trust = ssl.create_default_context(cafile="api.crt")
        Path("tokens").write_text(f"{self.token},admin,admin,system:masters\n")
        cluster = {"server": f"https://{self.host}:{self.port}", "certificate-authority": "api.crt"}
        config = {
            "clusters": [{"name": "check", "cluster": cluster}],
            "users": [{"name": "check", "user": {"token": self.token}}],
            "contexts": [{"name": "check", "context": {"cluster": "check", "user": "check"}}],
            "current-context": "check",
        }
        Path("kubeconfig").touch(0o600)
        Path("kubeconfig").write_text(json.dumps(config))
        os.environ["KUBECONFIG"] = str(Path("kubeconfig").absolute())

    def start(self) -> None:
        # These sockets are files. etcd's patience with a request grows with its election timeout.
        etcd = """etcd --unsafe-no-fsync --listen-client-urls=unix://etcd:1 --advertise-client-urls=unix://etcd:1
            --listen-peer-urls=unix://etcd:2 --enable-grpc-gateway=false --election-timeout=5000"""
        server = f"""kube-apiserver --etcd-servers=unix://etcd:1 --etcd-healthcheck-timeout=1m --etcd-readycheck-timeout=1m
            --bind-address={self.host} --advertise-address={self.host} --secure-port={self.port} --endpoint-reconciler-type=none
            --tls-cert-file=api.crt --tls-private-key-file=api.key --token-auth-file=tokens --anonymous-auth=false
            --service-account-issuer=check --service-account-key-file=api.crt --service-account-signing-key-file=api.key
            --service-cluster-ip-range=10.0.0.0/24 --enable-priority-and-fairness=false --request-timeout={WAIT_S}s"""
        controllers = f"kube-controller-manager --kubeconfig=kubeconfig --secure-port=0 --leader-elect=false --controllers={CONTROLLERS}"
        self.daemons.append(Daemon(*etcd.split()))
        self.until("etcd", Path("etcd:1").exists)
        self.daemons.append(Daemon(*server.split()))
        self.until("the API server", self.is_ready)
        self.daemons.append(Daemon(*controllers.split()))

    def close(self) -> None:
        for daemon in reversed(self.daemons):
            daemon.process.kill()
            daemon.process.wait()

    def is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz")[0] == 200
        except OSError:
            return False

    def request(self, method: str, path: str, body: object = None) -> tuple[int, bytes]:
        form = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": f"application/{form}"}
        with closing(HTTPSConnection(self.host, self.port, timeout=WAIT_S, context=self.trust)) as connection:
            connection.request(method, path, json.dumps(body) if body else None, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()

    def call(self, method: str, path: str, body: object = None) -> Any:
        status, text = self.request(method, path, body)
        assert status < 300, f"{method} {path}: {text!r}"
        return json.loads(text)

    def until(self, what: str, holds: Callable[[], object]) -> None:
        began = time.monotonic()
        while not holds():
            waited_s = time.monotonic() - began
            assert waited_s < WAIT_S, f"waited in vain for {what}"
            for daemon in self.daemons:
                daemon.keep_running()
            # On a busy machine, frequent questions would take the time that the answer needs.
            time.sleep(min(0.2 + waited_s / 10, 3))

    def report(self, resource: str, item: Any, status: object) -> None:
        metadata = item["metadata"]
        path = f"/api/v1/namespaces/{metadata['namespace']}/{resource}/{metadata['name']}/status"
        code, text = self.request("PATCH", path, {"status": status})
        assert code in (200, 404), text  # A controller may have deleted it meanwhile.

    def act_as_machines(self) -> None:
        """Binds all claims, and makes all pods ready. A pod that sleeps ends when its time is over."""
        for claim in self.call("GET", "/api/v1/persistentvolumeclaims")["items"]:
            if claim["status"]["phase"] == "Pending":
                self.report("persistentvolumeclaims", claim, {"phase": "Bound", "capacity": claim["spec"]["resources"]["requests"]})
        for pod in self.call("GET", "/api/v1/pods?fieldSelector=status.phase!=Succeeded")["items"]:
            command = pod["spec"]["containers"][0]["command"]
            age_s = time.time() - datetime.fromisoformat(pod["metadata"]["creationTimestamp"]).timestamp()
            if command[0] == "sleep" and age_s >= int(command[1]):
                self.report("pods", pod, {"phase": "Succeeded", "conditions": []})
            elif pod["status"]["phase"] == "Pending":
                # The early date spares the wait for minReadySeconds.
                ready = {"type": "Ready", "status": "True", "lastTransitionTime": "2020-01-01T00:00:00Z"}
                self.report("pods", pod, {"phase": "Running", "conditions": [ready]})

    def settle(self, what: str, holds: Callable[[], object]) -> None:
        """Waits while the machines do their part."""

        def step() -> object:
            self.act_as_machines()
            return holds()

        self.until(what, step)

    def shell(self, script: str, refusal: str = "") -> None:
        """Runs commands. They must succeed, or fail with the words of `refusal`."""
        with tempfile.TemporaryFile("w+") as output:
            process = subprocess.Popen(["bash", "-eo", "pipefail", "-c", script], stdout=output, stderr=output, process_group=0)
            try:
                self.settle(script, lambda: process.poll() is not None)
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
                    process.wait()
            output.seek(0)
            said = output.read()
        assert (process.returncode != 0) == bool(refusal) and refusal in said, f"{script}: {said}"
