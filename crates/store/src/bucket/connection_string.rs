//! Azure's connection string, which `object_store` does not read.

use super::Variables;
use url::Url;

const NAME: &str = "AZURE_STORAGE_CONNECTION_STRING";
const ACCOUNT: &str = "AZURE_STORAGE_ACCOUNT_NAME";
const EMULATOR: &str = "AZURE_STORAGE_USE_EMULATOR";

/// The variables that it stands for. There are none if an account is named otherwise, since the
/// string may then be that of another. No error shows a part of it.
pub(super) fn variables(store: &Url, given: &Variables) -> Result<Vec<(String, String)>, String> {
    let value = |wanted: &str| {
        let found = given.iter().find(|(name, value)| name == wanted && !value.is_empty());
        found.map(|(_, value)| value.as_str())
    };
    let lacks_account = store.username().is_empty() && value(ACCOUNT).or(value(EMULATOR)).is_none();
    match value(NAME).filter(|_| store.scheme() == "az" && lacks_account) {
        Some(text) => {
            parse(text).map_err(|fault| format!("{NAME} in the server's environment {fault}"))
        }
        None => Ok(Vec::new()),
    }
}

fn parse(text: &str) -> Result<Vec<(String, String)>, &'static str> {
    let part = |wanted: &str| {
        let mut parts = text.split(';').filter_map(|part| part.trim().split_once('='));
        parts.find(|(key, _)| key.eq_ignore_ascii_case(wanted)).map(|(_, value)| value)
    };
    let variable = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    if part("UseDevelopmentStorage").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Ok(vec![variable(EMULATOR, "true")]);
    }
    let account = part("AccountName");
    let secret = match (account.and(part("AccountKey")), part("SharedAccessSignature")) {
        (Some(key), _) => variable("AZURE_STORAGE_ACCOUNT_KEY", key),
        (None, Some(signature)) => variable("AZURE_STORAGE_SAS_TOKEN", signature),
        (None, None) => return Err("needs AccountName and AccountKey, or SharedAccessSignature"),
    };
    let scheme = part("DefaultEndpointsProtocol").unwrap_or("https");
    let suffix = part("EndpointSuffix").unwrap_or("core.windows.net");
    let endpoint = match (part("BlobEndpoint"), account) {
        (Some(endpoint), _) => endpoint.trim_end_matches('/').to_owned(),
        (None, Some(account)) => format!("{scheme}://{account}.blob.{suffix}"),
        (None, None) => return Err("needs AccountName or BlobEndpoint"),
    };
    // The library demands an account even with a signature, which does not use it.
    let account = variable(ACCOUNT, account.unwrap_or_default());
    Ok(vec![account, secret, variable("AZURE_STORAGE_ENDPOINT", &endpoint)])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(given: &[(&str, &str)]) -> String {
        let given =
            Vec::from_iter(given.iter().map(|(name, to)| (name.to_string(), to.to_string())));
        match variables(&Url::parse("az://packs").expect("a URL"), &given) {
            Ok(found) => Vec::from_iter(found.into_iter().map(|(_, value)| value)).join(" "),
            Err(fault) => fault,
        }
    }

    #[test]
    fn each_form_gives_its_account_secret_and_endpoint() {
        for (text, expected) in [
            ("AccountName=a;AccountKey=aw==\n", "a aw== https://a.blob.core.windows.net"),
            ("accountname=a; AccountKey=k;EndpointSuffix=example;", "a k https://a.blob.example"),
            ("BlobEndpoint=http://h/a/;SharedAccessSignature=sv=1&sig=s", " sv=1&sig=s http://h/a"),
            ("UseDevelopmentStorage=true", "true"),
        ] {
            assert_eq!(values(&[(NAME, text)]), expected);
            assert_eq!(values(&[(NAME, text), (ACCOUNT, "other")]), "");
        }
    }

    #[test]
    fn an_incomplete_string_is_named_and_not_shown() {
        for text in ["s3cret", "AccountKey=s3cret", "SharedAccessSignature=s3cret"] {
            let fault = values(&[(NAME, text)]);
            assert!(fault.starts_with(NAME) && !fault.contains("s3cret"), "{fault}");
        }
    }
}
