//! Jobs in the background: order, bound, panics, stopping.

use super::*;
use std::cell::Cell;
use std::collections::HashSet;
use std::sync::{Barrier, mpsc};

#[test]
fn jobs_run_in_order_and_stop_finishes_what_is_queued() {
    let workers = Workers::new("flush", 1, 100).expect("a thread");
    let (sender, receiver) = mpsc::channel();
    for job in 0..50 {
        let sender = sender.clone();
        workers.submit(move || sender.send(job).expect("the receiver waits")).expect("room");
    }
    workers.stop();
    drop(sender);
    assert_eq!(receiver.iter().collect::<Vec<_>>(), (0..50).collect::<Vec<_>>());
    let error = workers.submit(|| ()).expect_err("stopped");
    assert_eq!(error, SubmitError::Stopped { name: "flush".into() });
    workers.stop();
}

#[test]
fn jobs_that_come_one_by_one_stay_on_one_thread() {
    let workers = Workers::new("far", 8, 100).expect("threads");
    let run = |_| {
        while workers.shared.state.lock().idle.len() < 8 {
            thread::yield_now();
        }
        let (sender, receiver) = mpsc::channel();
        let job = move || sender.send(thread::current().id()).expect("the test waits");
        workers.submit(job).expect("room");
        receiver.recv().expect("the job runs")
    };
    assert_eq!((0..20).map(run).collect::<HashSet<_>>().len(), 1);
}

#[test]
fn jobs_that_come_together_reach_all_threads_and_find_them_prepared() {
    thread_local!(static PREPARED: Cell<u32> = const { Cell::new(0) });
    let prepare = || PREPARED.set(PREPARED.get() + 1);
    let workers = Workers::prepared("far", 8, 100, prepare).expect("threads");
    let (all, (sender, receiver)) = (Arc::new(Barrier::new(8)), mpsc::channel());
    for _ in 0..50 {
        for _ in 0..8 {
            let (all, sender) = (Arc::clone(&all), sender.clone());
            let job = move || {
                all.wait();
                sender.send(PREPARED.get()).expect("the test waits");
            };
            workers.submit(job).expect("room");
        }
        assert_eq!(receiver.iter().take(8).collect::<Vec<_>>(), [1; 8]);
    }
}

#[test]
fn a_full_queue_refuses_and_takes_again_when_there_is_room() {
    let workers = Workers::new("flush", 1, 2).expect("a thread");
    let (started, has_started) = mpsc::channel();
    let (go, may_go) = mpsc::channel::<()>();
    workers
        .submit(move || {
            started.send(()).expect("the test waits");
            may_go.recv().expect("the test says when");
        })
        .expect("room");
    has_started.recv().expect("the job runs");
    assert_eq!((workers.running(), workers.queued()), (1, 0));
    workers.submit(|| ()).expect("room for one");
    workers.submit(|| ()).expect("room for two");
    let error = workers.submit(|| ()).expect_err("full");
    assert_eq!(error, SubmitError::Full { name: "flush".into(), limit: 2 });
    assert_eq!(Error::from(error).kind(), vicinal_types::ErrorKind::Exhausted);
    go.send(()).expect("the job waits");
    workers.stop();
    assert_eq!((workers.running(), workers.queued()), (0, 0));
}

#[test]
fn a_job_that_panics_is_counted_and_its_thread_goes_on() {
    let workers = Workers::new("flush", 1, 10).expect("a thread");
    let (sender, receiver) = mpsc::channel();
    workers.submit(|| panic!("a poison job")).expect("room");
    let name = move || thread::current().name().map(str::to_owned);
    workers.submit(move || sender.send(name()).expect("the test waits")).expect("room");
    assert_eq!(receiver.recv().expect("the thread lives").as_deref(), Some("flush-0"));
    assert_eq!(workers.panics(), 1);
}

#[test]
fn a_job_may_stop_the_workers_it_runs_on() {
    let workers = Arc::new(Workers::new("flush", 2, 10).expect("threads"));
    let (sender, receiver) = mpsc::channel();
    let own = Arc::clone(&workers);
    workers
        .submit(move || {
            own.stop();
            drop(own);
            sender.send(()).expect("the test waits");
        })
        .expect("room");
    receiver.recv().expect("no deadlock");
    workers.stop();
}

#[test]
fn by_hand_a_step_runs_one_job_and_stop_runs_the_rest() {
    let workers = Workers::by_hand("flush", 1, 10);
    let (sender, receiver) = mpsc::channel();
    workers.submit(|| panic!("a poison job")).expect("room");
    for job in 0..3 {
        let sender = sender.clone();
        let send = move || sender.send((job, thread::current().id())).expect("the test waits");
        workers.submit(send).expect("room");
    }
    let (here, ran) = (thread::current().id(), || receiver.try_iter().collect::<Vec<_>>());
    assert!(workers.step() && workers.step());
    assert_eq!((ran(), workers.panics(), workers.queued()), (vec![(0, here)], 1, 2));
    workers.stop();
    assert_eq!(ran(), [(1, here), (2, here)]);
    assert!(!workers.step());
}

#[test]
fn by_hand_no_more_jobs_are_under_way_than_there_would_be_threads() {
    let workers = Arc::new(Workers::by_hand("merge", 2, 10));
    let (sender, receiver) = mpsc::channel();
    for job in 0..3 {
        let (own, sender) = (Arc::clone(&workers), sender.clone());
        workers.submit(move || sender.send((job, own.step())).expect("it waits")).expect("room");
    }
    while workers.step() {}
    assert_eq!(receiver.try_iter().collect::<Vec<_>>(), [(1, false), (0, true), (2, false)]);
}
