//! The client against three scripted nodes.

use crate::rows;
use crate::server::{self, Proxy, Script, Server};
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;
use vicinal_client::proto::{self, Balance, Consistency, Position};
use vicinal_client::{Client, ClientBuilder, Code, Collection, Filter, Retry};

/// Nodes 1 to 3, which all have the one shard. Each is reached through a proxy.
struct Cluster {
    servers: Vec<Server>,
    proxies: Vec<Proxy>,
}

impl Cluster {
    async fn start() -> Self {
        let (mut servers, mut proxies) = (Vec::new(), Vec::new());
        for _ in 0..3 {
            let server = server::start(Script::default()).await;
            proxies.push(server::proxy(server.address.clone()).await);
            servers.push(server);
        }
        let cluster = Self { servers, proxies };
        let node = |(proxy, node_id): (&Proxy, u64)| proto::RouteNode {
            node_id,
            address: proxy.address.clone(),
            zone: String::new(),
        };
        for (server, node_id) in cluster.servers.iter().zip(1..) {
            let shard = proto::ShardRoute {
                shard: 1,
                first_slot: 0,
                last_slot: 16_383,
                leader: 2,
                nodes: vec![1, 2, 3],
            };
            *server.script.route.lock().expect("no panic while locked") =
                Some(proto::RouteResponse {
                    node_id,
                    nodes: cluster.proxies.iter().zip(1..).map(node).collect(),
                    shards: vec![shard],
                    cluster_id: vec![7],
                    ..Default::default()
                });
        }
        cluster
    }

    /// Changes the route that these nodes tell.
    fn tell(&self, places: &[usize], change: impl Fn(&mut proto::RouteResponse)) {
        for &at in places {
            change(
                self.servers[at]
                    .script
                    .route
                    .lock()
                    .expect("no panic while locked")
                    .as_mut()
                    .expect("a route"),
            );
        }
    }

    fn address(&self) -> String {
        self.proxies.iter().map(|proxy| &*proxy.address).collect::<Vec<_>>().join(",")
    }

    /// Connects, and searches until the client knows all nodes.
    async fn learned(&self, builder: ClientBuilder) -> Collection {
        let collection =
            builder.connect(&self.address()).await.expect("a node answers").collection("c");
        self.until_placed(&collection).await;
        collection
    }

    async fn until_placed(&self, collection: &Collection) {
        let is_placed = |server: &Server| {
            server.searches().iter().any(|search| search.options.as_ref().expect("options").placed)
        };
        within_time(async {
            while !self.servers.iter().any(is_placed) {
                collection.search(&[0.0]).send().await.expect("a node answers");
            }
        })
        .await;
    }

    /// How many searches each node gets during `work`.
    async fn searches_of(&self, work: impl Future<Output = ()>) -> [usize; 3] {
        let counts = || [0, 1, 2].map(|at| self.servers[at].searches().len());
        let before = counts();
        within_time(work).await;
        let after = counts();
        [0, 1, 2].map(|at| after[at] - before[at])
    }

    fn writes(&self) -> [usize; 3] {
        [0, 1, 2].map(|at| self.servers[at].request_ids().len())
    }

    fn kill(&self, at: usize) {
        self.proxies[at].stop();
        self.proxies[at].cut();
    }
}

/// Far less than the client's timeout, and far more than any of these steps needs.
async fn within_time<T>(work: impl Future<Output = T>) -> T {
    tokio::time::timeout(Duration::from_secs(20), work).await.expect("it does not hang")
}

async fn search(collection: &Collection, times: usize) {
    for _ in 0..times {
        collection.search(&[0.0]).send().await.expect("no search fails");
    }
}

#[tokio::test]
async fn writes_go_to_the_leader_and_reads_are_spread_by_their_policy() {
    for balance in [Balance::Least, Balance::RoundRobin] {
        let cluster = Cluster::start().await;
        let collection = cluster.learned(Client::builder().balance(balance)).await;
        assert_eq!(cluster.searches_of(search(&collection, 30)).await, [10, 10, 10]);
        collection.insert(rows(0..1)).await.unwrap();
        assert_eq!(cluster.writes(), [0, 1, 0]);
    }
    let cluster = Cluster::start().await;
    cluster.tell(&[0, 1, 2], |route| route.set_balance(Balance::Hash));
    let collection = cluster.learned(Client::builder()).await;
    let mut used = [false; 3];
    for tenant in 0..20 {
        let filter = Filter::new("a = {a} and b = {b}").parameter("a", tenant).parameter("b", 1);
        let thrice = cluster.searches_of(async {
            for _ in 0..3 {
                collection.search(&[0.0]).filter(filter.clone()).send().await.unwrap();
            }
        });
        used[thrice.await.iter().position(|count| *count == 3).expect("one node")] = true;
    }
    assert_eq!(used, [true; 3]);
}

#[tokio::test]
async fn writes_follow_a_split() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder()).await;
    cluster.tell(&[0, 1, 2], |route| {
        let whole = route.shards[0].clone();
        route.shards[0].last_slot = 8_191;
        route.shards.push(proto::ShardRoute { shard: 2, first_slot: 8_192, leader: 3, ..whole });
    });
    within_time(async {
        let mut id = 0;
        while cluster.writes()[2] == 0 {
            collection.insert(rows(id..id + 1)).await.expect("a leader takes it");
            tokio::time::sleep(Duration::from_millis(10)).await;
            id += 1;
        }
    })
    .await;
    assert_eq!(cluster.writes()[0], 0);
}

#[tokio::test]
async fn a_server_that_would_ignore_a_shard_key_does_not_get_it() {
    let server = server::start(Script::default()).await;
    let client = Client::connect(&server.address).await.unwrap();
    let spec = vicinal_client::CollectionSpec::new("c").shard_key("org");
    let error = client.create(spec).await.expect_err("it lists no tenants").to_string();
    assert!(error.contains("knows no shard keys"), "{error}");
}

#[tokio::test]
async fn dead_nodes_are_passed_over_at_the_start_and_later() {
    let cluster = Cluster::start().await;
    cluster.kill(0);
    let collection = Client::connect(&cluster.address()).await.unwrap().collection("c");
    assert_eq!(cluster.searches_of(search(&collection, 20)).await[0], 0);
    cluster.kill(1);
    collection.insert(rows(0..1)).await.expect("node 3 takes it");
    assert_eq!(cluster.searches_of(search(&collection, 5)).await, [0, 0, 5]);
    assert_eq!(cluster.writes(), [0, 0, 1]);
    cluster.kill(2);
    let error = Client::connect(&cluster.address()).await.expect_err("all are dead").to_string();
    assert!(
        cluster.proxies.iter().all(|of| error.contains(&format!("{}: ", of.address))),
        "{error}"
    );
    let error = Client::connect("127.0.0.1:1,").await.expect_err("an empty address");
    assert!(error.to_string().contains("comma"), "{error}");
}

#[tokio::test]
async fn a_hanging_leader_does_not_hold_a_write() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder()).await;
    cluster.servers[1].script.is_hanging.store(true, SeqCst);
    within_time(collection.insert(rows(0..1))).await.expect("another node takes it");
    assert_eq!(cluster.writes().iter().sum::<usize>(), 1);
}

#[tokio::test]
async fn a_write_waits_for_a_slow_leader_and_follows_a_new_one_with_the_same_id() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder()).await;
    cluster.servers[1].script.is_stuck.store(true, SeqCst);
    let mut write = std::pin::pin!(collection.insert(rows(0..1)));
    assert!(tokio::time::timeout(Duration::from_millis(500), &mut write).await.is_err());
    assert_eq!(cluster.writes(), [0, 1, 0], "a leader that is only slow gets no rival");
    cluster.tell(&[0, 2], |route| route.shards[0].leader = 3);
    cluster.tell(&[1], |route| (route.shards[0].leader, route.shards[0].nodes) = (0, vec![2]));
    within_time(write).await.expect("the new leader takes it");
    assert_eq!(cluster.servers[2].request_ids(), cluster.servers[1].request_ids());
}

#[tokio::test]
async fn a_call_without_a_route_leaves_a_first_address_that_is_cut_off() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder()).await;
    cluster.servers[0].script.is_cut_off.store(true, SeqCst);
    let answer = within_time(collection.describe()).await.expect_err("no script describes");
    assert_eq!(answer.code(), Code::Unimplemented, "another node has answered");
}

#[tokio::test]
async fn a_call_that_may_not_be_repeated_is_sent_once() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder().retry(Retry::NEVER)).await;
    cluster.servers[1].script.is_stuck.store(true, SeqCst);
    let kill = async {
        while cluster.writes()[1] == 0 {
            tokio::task::yield_now().await;
        }
        cluster.kill(1);
    };
    let (outcome, ()) =
        within_time(async { tokio::join!(collection.insert(rows(0..1)), kill) }).await;
    assert_eq!(
        (outcome.expect_err("broken").code(), cluster.writes()),
        (Code::Unavailable, [0, 1, 0])
    );
}

#[tokio::test]
async fn a_slow_search_is_hedged_while_the_budget_lasts() {
    let cluster = Cluster::start().await;
    let collection = cluster.learned(Client::builder().hedge_percent(2)).await;
    search(&collection, 100).await;
    cluster.servers[0].script.is_stuck.store(true, SeqCst);
    let limit = Duration::from_millis(400);
    let mut answered = 0;
    let counts = cluster.searches_of(async {
        while tokio::time::timeout(limit, collection.search(&[0.0]).send()).await.is_ok() {
            answered += 1;
        }
    });
    let counts = counts.await;
    let all: usize = cluster.servers.iter().map(|server| server.searches().len()).sum();
    assert!(counts[0] <= 1 + all / 50, "{answered} of {all} searches were answered: {counts:?}");

    let cluster = Cluster::start().await;
    cluster.tell(&[0, 1, 2], |route| route.hedge_percent = 100);
    let collection = cluster.learned(Client::builder()).await;
    search(&collection, 20).await;
    cluster.servers[0].script.is_stuck.store(true, SeqCst);
    assert!(cluster.searches_of(search(&collection, 9)).await[0] > 0, "the stuck node was asked");
}

#[tokio::test]
async fn advertised_nodes_are_used_if_they_answer_and_belong_to_the_cluster() {
    let cluster = Cluster::start().await;
    let first = &cluster.proxies[0].address;
    let plain = Client::connect(first).await.unwrap().collection("c");
    assert_eq!(cluster.searches_of(search(&plain, 30)).await, [30, 0, 0]);
    let discovering =
        async || Client::builder().discover(true).connect(first).await.unwrap().collection("c");
    let collection = discovering().await;
    cluster.until_placed(&collection).await;
    assert_eq!(cluster.searches_of(search(&collection, 30)).await, [10, 10, 10]);

    cluster.tell(&[1], |route| route.cluster_id = vec![8]);
    cluster.kill(2);
    let collection = discovering().await;
    assert_eq!(cluster.searches_of(search(&collection, 60)).await, [60, 0, 0]);
    assert!(!cluster.servers[0].searches().pop().unwrap().options.unwrap().placed);

    let mixed = Client::connect(&cluster.address()).await.unwrap().collection("c");
    let error = within_time(async {
        loop {
            if let Err(error) = mixed.search(&[0.0]).send().await {
                break error;
            }
        }
    });
    assert!(error.await.to_string().contains("do not belong to one cluster"));
}

#[tokio::test]
async fn servers_that_know_no_routes_serve_as_well() {
    let cluster = Cluster::start().await;
    cluster.servers.iter().for_each(|server| *server.script.route.lock().unwrap() = None);
    let collection = Client::connect(&cluster.address()).await.unwrap().collection("c");
    assert_eq!(cluster.searches_of(search(&collection, 20)).await.iter().sum::<usize>(), 20);
    collection.insert(rows(0..1)).await.expect("any of them takes it");
}

#[tokio::test]
async fn a_session_carries_the_positions_of_writes_and_reads() {
    let server = server::start(Script::default()).await;
    let client = Client::builder().consistency(Consistency::Session);
    let client = client.connect(&server.address).await.unwrap();
    let collection = client.collection("c");
    collection.insert(rows(0..5)).await.unwrap();
    collection.insert(rows(0..3)).await.unwrap();
    search(&collection, 2).await;
    search(&client.clone().with_consistency(Consistency::Bounded).collection("c"), 1).await;
    let sent = server.searches().into_iter().map(|search| search.options.unwrap());
    let sent: Vec<_> = sent.map(|options| (options.consistency(), options.session)).collect();
    let (written, read) = (Position { shard: 1, index: 5 }, Position { shard: 2, index: 9 });
    let expected = [
        (Consistency::Session, vec![written]),
        (Consistency::Session, vec![written, read]),
        (Consistency::Bounded, vec![]),
    ];
    assert_eq!(sent, expected);
    assert_eq!(client.session_positions(), Some(vec![written, read]));
}
