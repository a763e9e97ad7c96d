//! Waiting until a cluster has come to some state.

use std::time::Duration;
use tokio::time::Instant;
use vicinal_client::Code;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::millis;
use vicinal_terminal::output;

/// How often the cluster is asked.
const POLL: Duration = Duration::from_millis(200);

/// The shortest time between two notes on what is still missing.
const NOTE_PAUSE: Duration = Duration::from_secs(5);

/// The limit of a wait.
#[derive(Clone, Copy, Debug, clap::Args)]
pub struct Patience {
    /// With --wait: fail after this time, for example `90s`. Default: no limit.
    #[arg(long, value_name = "TIME", value_parser = millis, requires = "wait")]
    timeout: Option<u32>,
}

impl Patience {
    /// A wait that ends after this time.
    pub fn of(limit: Duration) -> Self {
        Self { timeout: Some(u32::try_from(limit.as_millis()).unwrap_or(u32::MAX)) }
    }

    /// Asks until `obstacle` finds nothing in the answer. A node that is away for a while is an
    /// obstacle, too.
    pub async fn until<T>(
        self,
        ask: impl AsyncFn() -> vicinal_client::Result<T>,
        obstacle: impl Fn(&T) -> Option<String>,
    ) -> Result<T, Failure> {
        let start = Instant::now();
        let limit = self.timeout.map_or(Duration::MAX, |ms| Duration::from_millis(ms.into()));
        let (mut noted_at, mut last) = (start, "the cluster does not answer".to_owned());
        let mut noted = String::new();
        while let Ok(answer) =
            tokio::time::timeout(limit.saturating_sub(start.elapsed()), ask()).await
        {
            last = match answer {
                Ok(answer) => match obstacle(&answer) {
                    None => return Ok(answer),
                    Some(obstacle) => obstacle,
                },
                Err(error)
                    if matches!(error.code(), Code::Unavailable | Code::DeadlineExceeded) =>
                {
                    error.to_string()
                }
                Err(error) => return Err(error.into()),
            };
            if start.elapsed() >= limit {
                break;
            }
            if noted_at.elapsed() >= NOTE_PAUSE && noted != last {
                output::note(format_args!("waiting: {last}"));
                (noted_at, noted) = (Instant::now(), last.clone());
            }
            tokio::time::sleep(POLL).await;
        }
        Err(Failure::new(format!("gave up after {limit:?}: {last}")))
    }
}
