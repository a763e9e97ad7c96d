//! The quota of a key, beside those of databases and collections.

use super::{Meter, QuotaBook};
use crate::request::Collection;
use std::borrow::Cow;
use std::sync::Arc;
use vicinal_types::{Quota, Result};

impl QuotaBook {
    /// The same quotas for the requests of one key, which has a meter of its own.
    pub(crate) fn with_key(&self, name: &str, limits: Quota, threads: usize) -> Self {
        let meter = Meter::new(format!("key `{name}`"), limits, threads, self.clock.now());
        Self { key: Some(Arc::new(meter)), ..self.clone() }
    }

    pub(crate) fn admit_key(&self) -> Result<()> {
        let Some(meter) = &self.key else { return Ok(()) };
        let now = self.clock.now();
        meter.take("bytes_per_s", &meter.bytes, 0.0, now)?;
        meter.take("requests_per_s", &meter.requests, 1.0, now)
    }

    pub(crate) fn charge_key_bytes(&self, bytes: u64) {
        if let Some(meter) = &self.key {
            meter.bytes.charge(bytes as f64, self.clock.now());
        }
    }

    /// The name under which a request waits in the fair queues. A key with limits waits apart
    /// from the rest of its database.
    pub(crate) fn tenant<'a>(&self, collection: &'a Collection) -> Cow<'a, str> {
        match &self.key {
            Some(meter) => {
                format!("{}, {}", collection.database, meter.whose.replace('`', "")).into()
            }
            None => collection.database.as_str().into(),
        }
    }
}
