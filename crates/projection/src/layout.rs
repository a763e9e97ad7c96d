//! Moves the points until the pull of neighbours and the push of all others are in balance.

use crate::affinities::{Affinities, Link};
use crate::picture::Point;
use crate::repulsion::Tree;
use crate::space::narrow;
use rayon::prelude::*;
use vicinal_types::{Cancel, Stopped};

/// A run of steps with the same forces.
struct Phase {
    steps: usize,
    /// How much stronger the pulls are than in plain t-SNE.
    exaggeration: f32,
}

/// Strong pulls first gather the groups. Then the rows find their places within them. Without any
/// exaggeration there, embeddings of texts fill a disc evenly and show no groups.
const PHASES: [Phase; 2] =
    [Phase { steps: 100, exaggeration: 4.0 }, Phase { steps: 300, exaggeration: 1.6 }];

/// The numbers of points between which exaggeration sets in. Among few points most pairs are
/// linked, and they would collapse.
const EXAGGERATED_POINTS: (f32, f32) = (50.0, 500.0);

/// The share of a step that the next one repeats.
const MOMENTUM: f32 = 0.8;

/// The tree is made anew after this many steps.
const STEPS_PER_TREE: usize = 10;

/// The longest step along an axis. It keeps a point from being thrown out of the picture.
const STEP_MAX: f32 = 5.0;

/// The fewest points of one task.
const TASK_POINTS_MIN: usize = 256;

/// The motion of a point along one axis.
#[derive(Clone, Copy)]
struct Motion {
    speed: f32,
    /// Grows while the force keeps its direction, and shrinks when it turns.
    gain: f32,
}

/// Returns the points after all steps.
pub(crate) fn settle(
    mut points: Vec<Point>,
    Affinities { links }: &Affinities,
    cancel: &Cancel,
) -> Result<Vec<Point>, Stopped> {
    // Two points are in balance at any distance.
    if points.len() < 3 {
        return Ok(points);
    }
    // A row that many are linked to would overshoot, were it as light as the others.
    let mass = |links: &Vec<Link>| links.iter().map(|link| link.weight).sum::<f32>().max(1.0);
    let masses: Vec<_> = links.iter().map(mass).collect();
    let (mut tree, mut pushes) = (Tree::new(&points), vec![[0.0; 2]; points.len()]);
    let (few, many) = EXAGGERATED_POINTS;
    let share = ((points.len() as f32 - few) / (many - few)).clamp(0.0, 1.0);
    for phase in &PHASES {
        let exaggeration = 1.0 + (phase.exaggeration - 1.0) * share;
        let mut motions = vec![[Motion { speed: 0.0, gain: 1.0 }; 2]; points.len()];
        for step in 1..=phase.steps {
            cancel.check()?;
            let closeness = tree.push(&points, &mut pushes);
            let push_factor = narrow(points.len() as f64 / closeness.max(f32::EPSILON.into()));
            let each = motions.par_iter_mut().enumerate().with_min_len(TASK_POINTS_MIN);
            each.for_each(|(row, motion)| {
                let pull = pull(points[row], &links[row], &points);
                for axis in 0..2 {
                    let force = pull[axis] + pushes[row][axis] * push_factor / exaggeration;
                    motion[axis].follow(force / masses[row]);
                }
            });
            for (point, motion) in points.iter_mut().zip(&motions) {
                *point = [point[0] + motion[0].speed, point[1] + motion[1].speed];
            }
            if step % STEPS_PER_TREE == 0 {
                tree = Tree::new(&points);
            }
        }
    }
    Ok(points)
}

fn pull([x, y]: Point, links: &[Link], points: &[Point]) -> Point {
    links.iter().fold([0.0; 2], |sum, link| {
        let other = points[link.row as usize];
        let (dx, dy) = (other[0] - x, other[1] - y);
        let force = link.weight / (1.0 + dx * dx + dy * dy);
        [sum[0] + force * dx, sum[1] + force * dy]
    })
}

impl Motion {
    fn follow(&mut self, force: f32) {
        let keeps_direction = force * self.speed > 0.0;
        self.gain = if keeps_direction { self.gain + 0.2 } else { (self.gain * 0.8).max(0.01) };
        self.speed = (MOMENTUM * self.speed + self.gain * force).clamp(-STEP_MAX, STEP_MAX);
    }
}
