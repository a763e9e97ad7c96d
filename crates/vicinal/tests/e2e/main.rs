//! End-to-end tests of the binary with real processes, files and signals.

mod access;
mod bench_recall;
mod cluster;
mod columns;
mod costs;
mod damage;
mod deploy;
mod embed;
mod errors;
mod export;
mod filters;
mod flow;
mod golden;
mod history;
mod hybrid;
mod identity;
mod import;
#[cfg(test)]
#[cfg(feature = "inference")]
mod inference;
mod kill;
mod kinds;
mod machine;
mod monitoring;
mod nodes;
mod profiles;
mod reads;
mod release_number;
mod released;
mod scenarios;
mod screens;
mod serve;
mod shards;
mod shell;
mod snapshots;
mod standby;
mod tenants;
mod tiers;
mod tune;

mod message;
mod models;
mod process;
