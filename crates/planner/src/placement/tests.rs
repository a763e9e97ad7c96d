//! Cases of placement, with nodes written as letters.

use super::*;

fn ids(numbers: &[u64]) -> Vec<NodeId> {
    numbers.iter().copied().map(NodeId).collect()
}

/// One letter a node, numbered from 1: fit, unfit, short of disk, lost, draining, or `-` for removed.
fn nodes(letters: &str) -> Vec<NodeFacts> {
    let of = |(number, letter)| {
        let health = match letter {
            'u' => Health::Unfit,
            'l' => Health::Lost,
            's' => Health::Full,
            _ => Health::Fit,
        };
        NodeFacts { node: NodeId(number), zone: String::new(), health, is_draining: letter == 'd' }
    };
    (1..).zip(letters.chars()).filter(|(_, letter)| *letter != '-').map(of).collect()
}

fn shard(voters: &[u64], readers: &[u64]) -> ShardFacts {
    let (voters, readers) = (ids(voters), ids(readers));
    let leader = voters.first().copied();
    ShardFacts { voters, readers, leader, is_settled: true, ..ShardFacts::default() }
}

fn repaired(nodes: &[NodeFacts], shard: ShardFacts) -> Option<Wish> {
    Placement::new(nodes, &[shard]).repairs().pop().map(|(_, wish)| wish)
}

/// Hands over until the leaders are even, and counts the steps.
fn balance_leaders(nodes: &[NodeFacts], shards: &mut [ShardFacts]) -> usize {
    let mut steps = 0;
    loop {
        let moves = Placement::new(nodes, shards).leader_moves();
        if moves.is_empty() {
            return steps;
        }
        for (group, _, to) in moves {
            shards.iter_mut().find(|it| it.group == group).expect("a shard").leader = Some(to);
        }
        steps += 1;
    }
}

#[test]
fn a_new_shard_gets_its_voters_although_nodes_are_lost() {
    let check = |letters: &str, replicas: Option<u32>, expected: &[u64]| {
        let mut voters = Placement::new(&nodes(letters), &[]).found(replicas);
        voters.sort();
        assert_eq!(voters, ids(expected), "{letters}");
    };
    check("ffl", None, &[1, 2, 3]);
    check("lff", Some(3), &[1, 2, 3]);
    check("lff", Some(1), &[2]);
    check("lfuf", Some(3), &[2, 3, 4]);
    check("fffll", Some(5), &[1, 2, 3, 4, 5]);
    check("fffllll", Some(7), &[1, 2, 3, 4, 5]);
    check("ffd", None, &[1]);
    check("ffd", Some(3), &[1, 2, 3]);
    check("ffld", Some(3), &[1, 2, 4]);
    check("ff", Some(3), &[1]);
    check("dl", None, &[]);
}

#[test]
fn the_leaders_of_many_shards_are_even_after_a_few_steps() {
    let of = |number| {
        let leader = Some(NodeId(if number < 31 { 1 + number % 2 } else { 3 }));
        ShardFacts { group: GroupId(number), leader, ..shard(&[1, 2, 3], &[]) }
    };
    let (nodes, mut shards) = (nodes("fffl"), (0..200).map(of).collect::<Vec<_>>());
    shards[0].leader = None;
    assert_eq!(balance_leaders(&nodes, &mut shards), 0, "an election is under way");
    // Neither a lost shard nor a move holds up the others.
    (shards[0].voters, shards[1].is_settled) = (ids(&[4]), false);
    assert_eq!(balance_leaders(&nodes, &mut shards), 4);
    let placement = Placement::new(&nodes, &shards);
    assert!((1..=3).all(|node| (66..=67).contains(&placement.load(NodeId(node)).leads)));
}

#[test]
fn a_pinned_shard_is_not_moved_for_balance() {
    let moved = |is_pinned| {
        let shards = vec![ShardFacts { is_pinned, ..shard(&[1], &[]) }; 3];
        Placement::new(&nodes("ff"), &shards).balancing_move().is_some()
    };
    assert_eq!((moved(false), moved(true)), (true, false));
}

#[test]
fn repairs_bring_a_shard_to_its_declaration() {
    let check = |letters: &str, shard: ShardFacts, expected: Option<(&[u64], &[u64])>| {
        let wish = repaired(&nodes(letters), shard).map(|wish| (wish.voters, wish.readers));
        assert_eq!(
            wish,
            expected.map(|(voters, readers)| (ids(voters), ids(readers))),
            "{letters}"
        );
    };
    check("f", shard(&[1], &[]), None);
    check("ff", shard(&[1], &[]), Some((&[1], &[2])));
    check("fff", shard(&[1], &[2]), Some((&[1, 2, 3], &[])));
    check("ffff", shard(&[1, 2, 3], &[]), None);
    check("ffuf", shard(&[1, 2, 3], &[]), None);
    for letters in ["fflf", "ff-f", "ffdf"] {
        check(letters, shard(&[1, 2, 3], &[]), Some((&[1, 2, 4], &[])));
    }
    // Without a free node the voters stay three.
    check("ffl", shard(&[1, 2, 3], &[]), None);
    check("ff-u", shard(&[1, 2, 3], &[]), None);
    check("ff-f", shard(&[1, 2, 3], &[4]), Some((&[1, 2, 4], &[])));
    check("fd", shard(&[1], &[2]), Some((&[1], &[])));
    let declared = |replicas, readers_declared| ShardFacts {
        replicas_declared: Some(replicas),
        readers_declared,
        ..shard(&[2, 1, 3], &[])
    };
    check("fff", declared(1, 0), Some((&[2], &[])));
    check("fff", declared(1, 1), Some((&[2], &[1])));
    check("ffff", declared(5, 0), Some((&[2, 1, 3], &[4])));
    check("fffff", declared(3, 9), Some((&[2, 1, 3], &[4, 5])));
    check("fflf", ShardFacts { leader: None, ..shard(&[1, 2, 3], &[]) }, None);
}

#[test]
fn a_broken_replica_is_renewed_only_beside_a_sound_majority() {
    let broken = || ShardFacts { broken: ids(&[3]), ..shard(&[1, 2, 3], &[]) };
    assert_eq!(repaired(&nodes("fff"), broken()).map(|wish| wish.renewed), Some(ids(&[3])));
    assert_eq!(repaired(&nodes("fuf"), broken()), None);
    assert_eq!(repaired(&nodes("fff"), ShardFacts { incoming: ids(&[2]), ..broken() }), None);
}

#[test]
fn voters_spread_over_zones() {
    let mut nodes = nodes("ffff");
    nodes.iter_mut().zip(["a", "a", "b", "c"]).for_each(|(node, zone)| node.zone = zone.into());
    assert_eq!(Placement::new(&nodes, &[]).found(None), ids(&[1, 3, 4]));
    let wish = repaired(&nodes, shard(&[1, 2, 3], &[])).expect("two voters in one zone");
    assert_eq!(wish.voters, ids(&[4, 2, 3]));
    assert_eq!(repaired(&nodes, shard(&[4, 2, 3], &[])), None);
}

#[test]
fn new_shards_and_their_leaders_spread_evenly() {
    let nodes = nodes("fffff");
    let mut placement = Placement::new(&nodes, &[]);
    let founded: Vec<_> = (0..10).map(|_| placement.found(None)).collect();
    for NodeFacts { node, .. } in &nodes {
        assert_eq!(founded.iter().filter(|voters| voters.contains(node)).count(), 6);
        assert!((1..=3).contains(&founded.iter().filter(|voters| voters[0] == *node).count()));
    }
}

#[test]
fn balancing_fills_a_new_node_and_comes_to_rest() {
    let nodes = nodes("ffff");
    let of = |number| ShardFacts {
        group: GroupId(number),
        bytes: (number + 1) << 28,
        ..shard(&[1, 2, 3], &[])
    };
    let mut shards: Vec<_> = (0..12).map(of).collect();
    let mut moves = 0;
    while let Some((group, wish)) = Placement::new(&nodes, &shards).balancing_move() {
        let moved = shards.iter_mut().find(|shard| shard.group == group).expect("a shard");
        (moved.leader, moved.voters) = (Some(wish.voters[0]), wish.voters);
        moves += 1;
        assert!(moves <= 12, "it goes to and fro");
    }
    balance_leaders(&nodes, &mut shards);
    let placement = Placement::new(&nodes, &shards);
    let loads: Vec<_> = nodes.iter().map(|facts| placement.load(facts.node)).collect();
    let bytes = || loads.iter().map(|load| load.bytes);
    assert!(bytes().min().expect("nodes") * 10 >= bytes().max().expect("nodes") * 8);
    assert!(loads.iter().all(|load| (2..=4).contains(&load.leads)));
}

#[test]
fn the_catalogue_has_one_three_or_five_voters() {
    let check = |letters: &str, voters: &[u64], expected: &[u64]| {
        let mut next = catalogue_voters(&nodes(letters), &ids(voters), NodeId(voters[0]));
        next.sort();
        assert_eq!(next, ids(expected), "{letters}");
    };
    check("ff", &[1], &[1]);
    check("ffu", &[1], &[1]);
    check("fff", &[1], &[1, 2, 3]);
    check("ffuf", &[1, 2, 3], &[1, 2, 3]);
    check("fflf", &[1, 2, 3], &[1, 2, 4]);
    check("ff-", &[1, 2, 3], &[1, 2, 3]);
    check("ffd", &[1, 2, 3], &[1]);
    check("df", &[1], &[2]);
    check("ffffff", &[1, 2, 3], &[1, 2, 3, 4, 5]);
    check("ff-ff", &[1, 2, 3, 4, 5], &[1, 2, 4]);
}

#[test]
fn replicas_leave_a_full_node_first_and_none_goes_there() {
    let nodes = nodes("ffsf");
    let of = |group| ShardFacts { group: GroupId(group), ..shard(&[1, 2, 3], &[]) };
    let (mut shards, mut givers) = (Vec::from_iter((1..=8).map(of)), Vec::new());
    assert!(Placement::new(&nodes, &shards).are_nodes_calm());
    while let Some((group, wish)) = Placement::new(&nodes, &shards).balancing_move() {
        let shard = shards.iter_mut().find(|it| it.group == group).expect("a shard");
        givers.extend(shard.voters.iter().filter(|it| !wish.voters.contains(it)).map(|it| it.0));
        shard.voters = wish.voters;
    }
    assert_eq!(givers, [3, 3, 3, 3, 2, 1]);
}
