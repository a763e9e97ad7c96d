"""Installs and upgrades the chart against a real API server. check-kubernetes.sh starts it."""

import json
import os
import shlex
import shutil
import signal
import sys
import tempfile
from contextlib import closing
from pathlib import Path
from typing import Any

from check_chart import DEPLOY, shown
from control_plane import WAIT_S, ControlPlane

QUOTA = {"requests.cpu": "20", "requests.memory": "200Gi", "limits.memory": "200Gi"}
WAIT = f"--wait --wait-for-jobs --timeout={WAIT_S}s"
GROUPS = {"jobs": "apis/batch/v1", "statefulsets": "apis/apps/v1"}


class Namespace:
    """A namespace with a quota and the level `restricted`."""

    def __init__(self, plane: ControlPlane, name: str, quota: dict[str, str]) -> None:
        self.plane = plane
        self.name = name
        labels = {"pod-security.kubernetes.io/enforce": "restricted"}
        plane.call("POST", "/api/v1/namespaces", {"metadata": {"name": name, "labels": labels}})
        plane.call("POST", f"/api/v1/namespaces/{name}/resourcequotas", {"metadata": {"name": "quota"}, "spec": {"hard": quota}})
        plane.until("the quota", lambda: self.all("resourcequotas")["quota"]["status"].get("used"))
        plane.until("the service account", lambda: self.all("serviceaccounts"))
        plane.shell(f"kubectl config set-context --current --namespace={name}")

    def all(self, resource: str) -> dict[str, Any]:
        listed = self.plane.call("GET", f"/{GROUPS.get(resource, 'api/v1')}/namespaces/{self.name}/{resource}")
        return {item["metadata"]["name"]: item for item in listed["items"]}

    def ids(self, *resources: str) -> set[str]:
        return {item["metadata"]["uid"] for resource in resources for item in self.all(resource).values()}

    def nodes(self, count: int) -> list[Any]:
        """The pods of the nodes, once there are so many, and all are ready and up to date."""

        def is_rolled_out() -> bool:
            [owner] = self.all("statefulsets").values()
            counts = {owner["status"].get(field) for field in ("replicas", "readyReplicas", "updatedReplicas")}
            return counts == {count} and owner["status"]["observedGeneration"] == owner["metadata"]["generation"]

        self.plane.settle(f"{count} nodes in {self.name}", is_rolled_out)
        return [pod for pod in self.all("pods").values() if pod["metadata"]["labels"]["app.kubernetes.io/component"] == "node"]

    def wait_for_job(self, name: str) -> None:
        self.plane.settle(f"the end of {name}", lambda: "completionTime" in self.all("jobs")[name]["status"])


def check_manual(plane: ControlPlane) -> None:
    space = Namespace(plane, "manual", QUOTA)
    plane.shell("kubectl run unrestricted --image=vicinal", refusal="violates PodSecurity")
    Path("values.yaml").write_text(shown("# values.yaml"))
    plane.shell(f"{shown('helm install').strip()} --timeout={WAIT_S}s")
    space.wait_for_job("vicinal-init")
    plane.until("the job's share of the quota", lambda: space.all("resourcequotas")["quota"]["status"]["used"]["requests.cpu"] == "3")
    plane.shell("\n".join(line for line in shown("kubectl get configmap").splitlines() if "kubectl exec" not in line))

    before = {pod["metadata"]["uid"] for pod in space.nodes(3)}
    plane.shell(shown("for claim"))
    assert {pod["metadata"]["uid"] for pod in space.nodes(3)} == before, "growing the disks has replaced pods"
    upgrade = "helm upgrade vicinal deploy/chart --reuse-values --set "
    plane.shell(upgrade + "replicas=2", refusal="removedDownTo=2")
    plane.shell(upgrade + "replicas=5")
    space.nodes(5)
    claims = space.all("persistentvolumeclaims")
    assert {claims[f"data-vicinal-{number}"]["spec"]["resources"]["requests"]["storage"] for number in range(5)} == {"200Gi"}

    plane.shell(upgrade + "replicas=3", refusal="from 5 to 3 pods can lose a majority")
    plane.shell(upgrade + "replicas=4")
    plane.shell(upgrade + "replicas=3", refusal="from 4 to 3 pods can lose a majority")
    plane.shell(upgrade + "replicas=1,removedDownTo=1")
    space.nodes(1)
    print("kubernetes: the chart installs under a quota and `restricted`, its job ends, and it grows and shrinks")


def check_dependency(plane: ControlPlane) -> None:
    space = Namespace(plane, "parent", QUOTA | {"limits.cpu": "20"})
    shutil.copytree(DEPLOY / "chart", "shop/charts/vicinal")
    dependency = {"name": "vicinal", "version": "*", "condition": "vicinal.enabled"}
    Path("shop/Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "shop", "version": "1.0.0", "dependencies": [dependency]}))
    Path("shop/values.yaml").write_text(shown("# The parent's") + "  resources: {limits: {cpu: 2}}\n")
    Path("shop/templates").mkdir()
    Path("shop/templates/own.yaml").write_text("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: shop}\ndata: {owner: shop}\n")
    plane.shell(f"helm install shop ./shop {WAIT}")
    space.wait_for_job("shop-vicinal-init")
    assert set(space.all("services")) == {"shop-vicinal", "shop-vicinal-peers"}
    assert space.all("configmaps")["shop"]["data"] == {"owner": "shop"}
    plane.shell("helm upgrade shop ./shop --set vicinal.nameOverride=db", refusal="set fullnameOverride=shop-vicinal")
    plane.shell("helm upgrade shop ./shop --set vicinal.enabled=false")
    assert not space.all("services") and len(space.all("persistentvolumeclaims")) == 4
    print("kubernetes: the chart installs as a dependency")


def check_upgrade(plane: ControlPlane, released: Path) -> None:
    space = Namespace(plane, f"from-{released.stem.replace('.', '-')}", QUOTA)
    plane.shell(f"helm install db deploy/released-charts/{released.name} -f values.yaml")
    security = space.nodes(3)[0]["spec"]["securityContext"]
    lasting = ("statefulsets", "services", "configmaps", "persistentvolumeclaims")
    before = space.ids(*lasting)
    # With --reuse-values, the templates get none of the values that were added since.
    upgrade = "helm upgrade db deploy/chart --reuse-values"
    plane.shell(f"{upgrade} --set nameOverride=other", refusal="set fullnameOverride=db")
    plane.shell(f"{upgrade} --set image=vicinal:next {WAIT}")
    space.wait_for_job("db-init-2")
    for pod in space.nodes(3):
        assert pod["spec"]["containers"][0]["image"] == "vicinal:next" and pod["spec"]["securityContext"] == security
    assert before <= space.ids(*lasting), "the upgrade has replaced objects"
    print(f"kubernetes: the chart of {released.stem} upgrades, and keeps its objects")


def check_manifest(plane: ControlPlane) -> None:
    space = Namespace(plane, "plain", QUOTA)
    plane.shell("kubectl apply -f deploy/kubernetes.yaml")
    space.nodes(3)
    space.wait_for_job("vicinal-init")
    print("kubernetes: deploy/kubernetes.yaml installs too")


def check_package(plane: ControlPlane, package: Path) -> None:
    space = Namespace(plane, "package", QUOTA)
    plane.shell(f"helm install vicinal {shlex.quote(str(package))} {WAIT}")
    space.wait_for_job("vicinal-init")
    [image] = {pod["spec"]["containers"][0]["image"] for pod in space.nodes(3)}
    assert image.endswith(f":{package.stem.removeprefix('vicinal-chart-')}"), image
    print(f"kubernetes: {package.name} installs, with the image {image}")


def check_all(plane: ControlPlane, package: Path | None) -> None:
    plane.start()
    metadata = {"name": "disks", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    disks = {"metadata": metadata, "provisioner": "example.com/disks", "allowVolumeExpansion": True}
    plane.call("POST", "/apis/storage.k8s.io/v1/storageclasses", disks)
    if package:
        check_package(plane, package)
        return
    check_manual(plane)
    check_dependency(plane)
    for released in sorted((DEPLOY / "released-charts").iterdir()):
        check_upgrade(plane, released)
    check_manifest(plane)


def main() -> None:
    programs = Path(sys.argv[1]).resolve()
    package = Path(sys.argv[2]).resolve() if len(sys.argv) > 2 else None
    helm = Path(shutil.which(os.environ["HELM"]) or sys.exit("HELM names no program")).resolve()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        Path("helm").symlink_to(helm)
        Path("deploy").symlink_to(DEPLOY)
        # No variable may lead Helm or kubectl to a cluster of the user's. GOGC trades memory for CPU time.
        kept = {"PATH": f"{scratch}:{programs}:{os.environ['PATH']}", "HOME": scratch, "GOGC": "300"}
        os.environ.clear()
        os.environ.update(kept)
        with closing(ControlPlane()) as plane:
            try:
                check_all(plane, package)
            except Exception:
                for daemon in plane.daemons:
                    print(f"== {daemon.log}", *daemon.log.read_text().splitlines()[-10:], sep="\n", file=sys.stderr)
                raise


if __name__ == "__main__":
    main()
