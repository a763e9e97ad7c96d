//! Signs in. No password leaves before the server's method has met our demands.

use super::link::{Link, refusal, strange};
use super::settings::Settings;
use super::{Attempt, Frame, Miss, Next, Target};
use crate::error::{Error, Result};
use bytes::{Buf as _, Bytes, BytesMut};
use postgres_protocol::authentication::md5_hash;
use postgres_protocol::authentication::sasl::{
    ChannelBinding, SCRAM_SHA_256, SCRAM_SHA_256_PLUS, ScramSha256,
};
use postgres_protocol::message::frontend;

const OK: u32 = 0;
const CLEARTEXT: u32 = 3;
const MD5: u32 = 5;
const SASL: u32 = 10;
const SASL_CONTINUE: u32 = 11;
const SASL_FINAL: u32 = 12;

struct Request {
    code: u32,
    body: Bytes,
}

/// Returns the announced process id, once the server is ready for a query.
pub(super) async fn sign_in(
    link: &mut Link,
    target: &Target,
    further: &[(&str, &str)],
) -> Attempt<Option<i32>> {
    let settings = &target.settings;
    let name = settings.get("application_name").or(settings.get("fallback_application_name"));
    let mut startup = vec![
        ("user", &*settings.user),
        ("database", settings.database()),
        ("client_encoding", "UTF8"),
        ("application_name", name.unwrap_or("vicinal")),
    ];
    startup.extend(settings.get("options").map(|options| ("options", options)));
    startup.extend(further);
    link.send(&encoded(|out| frontend::startup_message(startup, out))?).await?;
    authenticate(link, target).await?;
    link.frame_bytes_max = i32::MAX as usize;
    let mut pid = None;
    loop {
        let Frame { tag, mut body } = link.next().await?;
        match tag {
            b'K' => pid = body.try_get_i32().ok(),
            b'Z' => return Ok(pid),
            _ => return Err(strange(tag).into()),
        }
    }
}

async fn authenticate(link: &mut Link, target: &Target) -> Attempt<()> {
    let settings = &target.settings;
    let first = request(link).await?;
    let binding = link
        .channel
        .as_ref()
        .and_then(|of| of.binding.clone())
        .filter(|_| !settings.is("channel_binding", "disable"));
    let is_bound = binding.is_some() && first.offers(SCRAM_SHA_256_PLUS);
    check_method(&first, settings)?;
    if settings.is("channel_binding", "require") && !is_bound {
        return Err(Error::new(
            "channel_binding=require is not met; it needs TLS, and scram-sha-256 in pg_hba.conf",
        )
        .into());
    }
    if settings.is("sslcertmode", "require")
        && !link.channel.as_ref().is_some_and(|of| of.has_sent_certificate)
    {
        return Err(Error::new(
            "sslcertmode=require is not met; it needs sslcert, and a server that asks for it",
        )
        .into());
    }
    if first.code == OK {
        return Ok(());
    }
    let mut password =
        settings.password(&target.host).ok_or_else(|| Error::new("Postgres: password missing"))?;
    if first.code == SASL {
        let binding = match binding {
            Some(hash) if is_bound => ChannelBinding::tls_server_end_point(hash),
            Some(_) => ChannelBinding::unrequested(),
            None => ChannelBinding::unsupported(),
        };
        if link.channel.is_none() && first.offers(SCRAM_SHA_256_PLUS) {
            return Err(Error::new("the server sees TLS where we have none; connect to it directly, with sslmode=require").into());
        }
        let mechanism = if is_bound { SCRAM_SHA_256_PLUS } else { SCRAM_SHA_256 };
        exchange(link, mechanism, ScramSha256::new(password.as_bytes(), binding)).await?;
    } else {
        if first.code == MD5 {
            let salt = first.body.first_chunk().ok_or_else(|| strange(b'R'))?;
            password = md5_hash(settings.user.as_bytes(), password.as_bytes(), *salt);
        }
        link.send(&encoded(|out| frontend::password_message(password.as_bytes(), out))?).await?;
    }
    expected(link, OK).await.map(drop)
}

fn check_method(first: &Request, settings: &Settings) -> Result<()> {
    let method = match first.code {
        OK => "none",
        CLEARTEXT => "password",
        MD5 => "md5",
        _ if first.offers(SCRAM_SHA_256) || first.offers(SCRAM_SHA_256_PLUS) => "scram-sha-256",
        _ => {
            return Err(Error::new(
                "the server asks for GSSAPI, SSPI or OAuth, which are not supported; give this role scram-sha-256 or cert in pg_hba.conf",
            ));
        }
    };
    if settings.allows(method) {
        return Ok(());
    }
    Err(Error::new(format!("the server's method is `{method}`, which require_auth does not allow")))
}

/// The server must prove that it knows the password too, and may skip no step.
async fn exchange(link: &mut Link, mechanism: &str, mut scram: ScramSha256) -> Attempt<()> {
    let failed = |error| Error::new(format!("Postgres: authentication error: {error}"));
    link.send(&encoded(|out| frontend::sasl_initial_response(mechanism, scram.message(), out))?)
        .await?;
    scram.update(&expected(link, SASL_CONTINUE).await?).map_err(failed)?;
    link.send(&encoded(|out| frontend::sasl_response(scram.message(), out))?).await?;
    Ok(scram.finish(&expected(link, SASL_FINAL).await?).map_err(failed)?)
}

async fn expected(link: &mut Link, code: u32) -> Attempt<Bytes> {
    let request = request(link).await?;
    if request.code == code { Ok(request.body) } else { Err(strange(b'R').into()) }
}

async fn request(link: &mut Link) -> Attempt<Request> {
    let Frame { tag, mut body } = link.next_or_refusal().await?;
    match tag {
        b'R' => Ok(Request { code: body.try_get_u32().map_err(|_| strange(tag))?, body }),
        b'E' => {
            let mut error = refusal(&body);
            // Only its words tell a wrong password at PgBouncer from an outage.
            error.is_passing &= !error.message.ends_with("authentication failed");
            // An outage is no reason to give up TLS. PgBouncer gives all its refusals this code.
            let is_refused =
                !error.is_passing || body.split(|byte| *byte == 0).any(|field| field == b"C08P01");
            Err(Miss { error, next: if is_refused { Next::Encryption } else { Next::Host } })
        }
        _ => Err(strange(tag).into()),
    }
}

fn encoded(write: impl FnOnce(&mut BytesMut) -> std::io::Result<()>) -> Result<BytesMut> {
    let mut message = BytesMut::new();
    write(&mut message)
        .map_err(|error| Error::new(format!("a setting cannot be sent: {error}")))?;
    Ok(message)
}

impl Request {
    fn offers(&self, mechanism: &str) -> bool {
        self.code == SASL && self.body.split(|byte| *byte == 0).any(|of| of == mechanism.as_bytes())
    }
}
