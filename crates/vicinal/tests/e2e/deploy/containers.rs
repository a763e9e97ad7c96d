//! Reads the containers that the files in `deploy/` describe.

use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

const NAMESPACE: &str = "search";

pub(super) struct Deployment {
    pub(super) nodes: Vec<Container>,
    pub(super) init: Container,
    pub(super) liveness: Probe,
    pub(super) readiness: Probe,
    /// The time between SIGTERM and SIGKILL.
    pub(super) stop_seconds: u64,
}

#[derive(Default)]
pub(super) struct Container {
    /// The names by which other containers reach it.
    pub(super) hosts: Vec<String>,
    /// Addresses of the machine, and the container's ports that they lead to.
    pub(super) published: Vec<(String, String)>,
    pub(super) arguments: Vec<String>,
    pub(super) environment: BTreeMap<String, String>,
    /// The names of its lasting volumes, and where they are mounted.
    pub(super) volumes: Vec<(String, String)>,
    /// Where the cluster's secret is mounted.
    pub(super) secret_path: String,
}

pub(super) struct Probe {
    pub(super) path: String,
    pub(super) port: String,
}

pub(super) fn in_tree(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(path)
}

pub(super) fn of_compose() -> Deployment {
    let file: Value = serde_saphyr::from_str(&read("deploy/compose.yaml")).expect("YAML");
    let container = |name: &str| {
        let (service, mut container) = (&file["services"][name], image());
        let pair = |item: &Value| {
            let (outer, inner) = item.as_str().and_then(|of| of.rsplit_once(':')).expect("a pair");
            (outer.to_owned(), inner.to_owned())
        };
        let variables = service["environment"].as_object().into_iter().flatten();
        container.environment.extend(variables.map(|(name, value)| (name.clone(), text(value))));
        Container {
            hosts: vec![name.to_owned()],
            published: items(&service["ports"]).map(pair).collect(),
            volumes: items(&service["volumes"]).map(pair).collect(),
            secret_path: format!("/run/secrets/{}", text(&service["secrets"][0])),
            ..with_arguments(container, &service["command"])
        }
    };
    let probe = |path: &str| Probe { path: path.to_owned(), port: "7879".to_owned() };
    let stop = text(&file["services"]["node-1"]["stop_grace_period"]);
    Deployment {
        nodes: ["node-1", "node-2", "node-3"].map(container).into(),
        init: container("init"),
        liveness: probe("/healthz"),
        // The image's health check asks this.
        readiness: probe("/readyz"),
        stop_seconds: stop.trim_end_matches('s').parse().expect("seconds"),
    }
}

pub(super) fn of_kubernetes() -> Deployment {
    let all: Vec<Value> =
        serde_saphyr::from_multiple(&read("deploy/kubernetes.yaml")).expect("YAML");
    let of_kind = |kind: &'static str| all.iter().filter(move |object| object["kind"] == kind);
    let set = of_kind("StatefulSet").next().expect("a StatefulSet");
    let (spec, pod) = (&set["spec"], &set["spec"]["template"]["spec"]);
    let mut services = of_kind("Service");
    let peers =
        services.find(|of| of["metadata"]["name"] == spec["serviceName"]).expect("a service");
    // Without these, the first pod would wait for peers that never start or have no name.
    assert_eq!(spec["podManagementPolicy"], "Parallel");
    assert!(
        peers["spec"]["clusterIP"] == "None" && peers["spec"]["publishNotReadyAddresses"] == true
    );
    let labels = &spec["template"]["metadata"]["labels"];
    assert!(of_kind("Service").all(|service| service["spec"]["selector"] == *labels));
    assert!(
        of_kind("PodDisruptionBudget").any(|of| of["spec"]["selector"]["matchLabels"] == *labels)
    );
    assert_eq!(pod["enableServiceLinks"], false);
    let server = &pod["containers"][0];
    let node = |number| {
        let name = format!("{}-{number}", text(&set["metadata"]["name"]));
        let host = format!("{name}.{}", text(&spec["serviceName"]));
        let hosts = vec![format!("{host}.{NAMESPACE}.svc"), host];
        Container { hosts, ..in_pod(&name, pod, server) }
    };
    let probe = |name: &str| {
        let get = &server[name]["httpGet"];
        let port =
            items(&server["ports"]).find(|port| port["name"] == get["port"]).expect("a port");
        Probe { path: text(&get["path"]), port: port["containerPort"].to_string() }
    };
    let job = &of_kind("Job").next().expect("a job")["spec"]["template"]["spec"];
    Deployment {
        nodes: (0..spec["replicas"].as_u64().expect("a number")).map(node).collect(),
        init: in_pod("init", job, &job["initContainers"][0]),
        liveness: probe("livenessProbe"),
        readiness: probe("readinessProbe"),
        stop_seconds: pod["terminationGracePeriodSeconds"].as_u64().expect("seconds"),
    }
}

/// A container of the pod with this name.
fn in_pod(name: &str, pod: &Value, declared: &Value) -> Container {
    let mut container = with_arguments(image(), &declared["args"]);
    for variable in items(&declared["env"]) {
        let value = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
            Some("metadata.name") => name.to_owned(),
            Some("metadata.namespace") => NAMESPACE.to_owned(),
            Some("metadata.labels['topology.kubernetes.io/zone']") => String::new(),
            _ => container
                .environment
                .iter()
                .fold(text(&variable["value"]), |value, (name, earlier)| {
                    value.replace(&format!("$({name})"), earlier)
                }),
        };
        container.environment.insert(text(&variable["name"]), value);
    }
    for mount in items(&declared["volumeMounts"]) {
        let (volume, path) = (text(&mount["name"]), text(&mount["mountPath"]));
        match items(&pod["volumes"]).find(|of| of["name"] == mount["name"]) {
            Some(of) if of["secret"].is_object() => {
                container.secret_path = format!("{path}/cluster")
            }
            Some(of) if of["emptyDir"].is_object() => {}
            Some(_) | None => container.volumes.push((format!("{volume}-{name}"), path)),
        }
    }
    container
}

/// A container with the command and the variables of the image.
fn image() -> Container {
    let file = read("deploy/Dockerfile").replace("\\\n", " ");
    let after = |word: &'static str| file.lines().filter_map(move |line| line.strip_prefix(word));
    let variables = after("ENV ").next_back().expect("variables").split_whitespace();
    let variables = variables.filter_map(|pair| pair.split_once('='));
    Container {
        arguments: serde_json::from_str(after("CMD ").next().expect("a command")).expect("a list"),
        environment: variables.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        ..Container::default()
    }
}

fn with_arguments(container: Container, given: &Value) -> Container {
    if given.is_null() {
        container
    } else {
        Container { arguments: items(given).map(text).collect(), ..container }
    }
}

fn read(path: &str) -> String {
    std::fs::read_to_string(in_tree(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("{value} is no text")).to_owned()
}
