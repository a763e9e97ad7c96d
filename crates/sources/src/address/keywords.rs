//! The names of psql's settings, and its strings like `host=db dbname='my shop'`.

use crate::error::{Error, Result};

/// The keywords of libpq 18. A colon adds the variable that stands in for one.
const OF_PSQL: &str = "
    host:PGHOST hostaddr:PGHOSTADDR port:PGPORT dbname:PGDATABASE user:PGUSER password:PGPASSWORD
    passfile:PGPASSFILE service:PGSERVICE options:PGOPTIONS application_name:PGAPPNAME
    fallback_application_name client_encoding replication connect_timeout:PGCONNECT_TIMEOUT
    keepalives keepalives_idle keepalives_interval keepalives_count tcp_user_timeout
    target_session_attrs:PGTARGETSESSIONATTRS load_balance_hosts:PGLOADBALANCEHOSTS
    require_auth:PGREQUIREAUTH channel_binding:PGCHANNELBINDING requirepeer:PGREQUIREPEER
    sslmode:PGSSLMODE requiressl sslnegotiation:PGSSLNEGOTIATION sslcompression sslsni:PGSSLSNI
    sslcert:PGSSLCERT sslkey:PGSSLKEY sslcertmode:PGSSLCERTMODE sslpassword sslkeylogfile
    sslrootcert:PGSSLROOTCERT sslcrl:PGSSLCRL sslcrldir:PGSSLCRLDIR
    ssl_min_protocol_version:PGSSLMINPROTOCOLVERSION ssl_max_protocol_version:PGSSLMAXPROTOCOLVERSION
    min_protocol_version:PGMINPROTOCOLVERSION max_protocol_version:PGMAXPROTOCOLVERSION
    gssencmode:PGGSSENCMODE krbsrvname gsslib gssdelegation scram_client_key scram_server_key
    oauth_issuer oauth_client_id oauth_client_secret oauth_scope";

/// Settings of Prisma, JDBC, Rails, pgx and others that demand no protection. Other names are
/// refused, since a misspelt `sslmode` must not be passed over.
const OF_FRAMEWORKS: &str = "
    schema currentSchema search_path pgbouncer supa connection_limit pool_timeout socket_timeout
    statement_cache_size max_connection_lifetime max_idle_connection_lifetime prepareThreshold
    preparedStatementCacheQueries preparedStatementCacheSizeMiB preferQueryMode reWriteBatchedInserts
    stringtype defaultRowFetchSize loginTimeout socketTimeout tcpKeepAlive loggerLevel autosave
    assumeMinServerVersion binaryTransfer readOnly loadBalanceHosts hostRecheckSeconds useUnicode
    characterEncoding serverVersion charset encoding timezone pool pool_size pool_mode
    prepared_statements reconnect checkout_timeout statement_timeout query_timeout uselibpqcompat
    prepared_statement_cache_size pool_max_conns pool_min_conns pool_max_conn_lifetime
    pool_max_conn_idle_time default_query_exec_mode statement_cache_capacity binary_parameters";

pub(crate) fn is_of_psql(key: &str) -> bool {
    OF_PSQL.split_whitespace().any(|entry| entry.split(':').next() == Some(key))
}

pub(crate) fn is_of_framework(key: &str) -> bool {
    OF_FRAMEWORKS.split_whitespace().any(|name| name.eq_ignore_ascii_case(key))
}

/// Each keyword that has a variable, with that variable.
pub(crate) fn variables() -> impl Iterator<Item = (&'static str, &'static str)> {
    OF_PSQL.split_whitespace().filter_map(|entry| entry.split_once(':'))
}

/// The keyword of psql that means the same as that of another driver.
pub(crate) fn translated(key: &str) -> &str {
    match key {
        "ssl" | "sslaccept" | "requiressl" => "sslmode",
        "ApplicationName" => "application_name",
        "channelBinding" => "channel_binding",
        "connectTimeout" => "connect_timeout",
        "gssEncMode" => "gssencmode",
        "keepalives_retries" => "keepalives_count",
        "targetServerType" => "target_session_attrs",
        _ => key,
    }
}

/// Tells a connection from the folders of partitions, such as `host=web1/*.parquet`.
pub(super) fn is_connection(text: &str) -> bool {
    text.split_once('=').is_some_and(|(key, rest)| {
        let has_more = rest.split_whitespace().skip(1).any(|word| word.contains('='));
        let is_path = !has_more && !rest.starts_with('/') && rest.contains(['/', '*', '?', '[']);
        is_of_psql(key.trim()) && !is_path && !std::path::Path::new(text).exists()
    })
}

pub(super) fn parse(mut text: &str) -> Option<Vec<(String, String)>> {
    let mut pairs = Vec::new();
    while !text.trim().is_empty() {
        let (key, rest) = text.split_once('=')?;
        let quoted = rest.trim_start().strip_prefix('\'');
        let mut letters = quoted.unwrap_or(rest.trim_start()).chars();
        let mut value = String::new();
        loop {
            match letters.next() {
                Some('\\') => value.extend(letters.next()),
                Some('\'') if quoted.is_some() => break,
                Some(letter) if quoted.is_some() || !letter.is_ascii_whitespace() => {
                    value.push(letter)
                }
                None if quoted.is_some() => return None,
                _ => break,
            }
        }
        pairs.push((key.trim().to_owned(), value));
        text = letters.as_str();
    }
    Some(pairs)
}

/// An unknown name behind a password may be a piece of it, so no later error may show that name.
pub(super) fn take_password(pairs: &mut Vec<(String, String)>) -> Result<Option<String>> {
    let mut behind = pairs.iter().map(|(key, _)| key).skip_while(|key| !key.ends_with("password"));
    if !behind.all(|key| is_of_psql(translated(key)) || is_of_framework(key)) {
        return Err(Error::new(
            "a parameter behind the password is unknown; give the password by --from-key-file or VICINAL_FROM_KEY",
        ));
    }
    Ok(pairs.extract_if(.., |(key, _)| key == "password").last().map(|(_, value)| value))
}
