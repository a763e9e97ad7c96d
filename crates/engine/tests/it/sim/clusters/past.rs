//! At the end of a run, a clone of any moment must have the rows of its positions, and an erasure must end.

use super::history::Read;
use super::run::Run;
use super::tenants::get_all;
use super::world::World;
use crate::crash::past::erase_all;
use crate::fixture::{NAME, range};
use crate::sim::draw::IDS;
use vicinal_types::{Cancel, Clock, ErrorKind};

const CLONE: &str = "then";

impl Run {
    /// A node that was removed may still serve for a while.
    fn any_member(&self) -> (vicinal_types::NodeId, vicinal_engine::Engine) {
        let members = self.0.lock().members();
        let node = self.0.lock().draw.pick(&members);
        (node, self.engine(node.0))
    }

    pub(super) fn clone_a_moment(&self) {
        let (node, engine) = self.any_member();
        let (original, cancel) =
            (engine.collection("", NAME).expect("it is there"), &Cancel::never());
        let earliest = original.history(cancel).expect("the cluster is whole").earliest_micros;
        let mut world = self.0.lock();
        let (now, age) = (world.hosts[&node].clock.unix_micros(), world.now * 1_000);
        let micros = world.draw.within(earliest.clamp(now - age, now)..now + 1);
        drop(world);
        let cloned = match original.clone_as(CLONE, Some(micros), cancel) {
            // The moment has expired meanwhile.
            Err(error) if error.kind() == ErrorKind::Invalid => {
                return assert!(
                    micros < original.history(cancel).expect("it is whole").earliest_micros,
                    "{error}"
                );
            }
            cloned => cloned.expect("the cluster is whole"),
        };
        self.wait("the clone has its replicas", World::is_whole);
        let mut world = self.0.lock();
        world.happen("clone of a moment", node);
        let routes = engine.collection("", CLONE).and_then(|of| of.routes()).expect("it was made");
        for (route, (shard, index)) in routes.iter().zip(cloned.positions) {
            let reader = world.draw.pick(&route.nodes);
            let reader = world.hosts[&reader].engine.as_ref().expect("all members serve");
            let part = reader.collection("", CLONE).expect("all know it").part(&[route.shard]);
            let batches = get_all(&part, range(0..IDS)).expect("a clone reads");
            let rows = batches
                .iter()
                .flat_map(|batch| world.columns.rows(batch, &part.spec.schema))
                .collect();
            world.history.reads.push(Read {
                place: "the clone".to_owned(),
                shard,
                slots: route.slots,
                index,
                rows,
            });
        }
        drop(world);
        engine.drop_collection("", CLONE, None).expect("the cluster is whole");
    }

    /// With a store it always erases, since the past would keep packs.
    pub(super) fn erase(&self) {
        let mut world = self.0.lock();
        let is_due = world.store.is_some() || world.draw.one_in(4);
        drop(world);
        let (_, engine) = self.any_member();
        // A merge that met one of the last faults rests for a while.
        for attempt in (0..).take_while(|_| is_due) {
            let Err(error) = erase_all(&engine, &Cancel::never()) else { return };
            assert!(error.kind() == ErrorKind::Unavailable && attempt < 12, "{error}");
            self.pass(5_000);
        }
    }
}
