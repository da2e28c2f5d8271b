//! The tokens that registries require, also for public images.
//!
//! A registry refuses a request without a valid token and names the server that issues tokens. This module requests one without
//! credentials, as the [specification](https://distribution.github.io/distribution/spec/auth/token/) describes. A token is valid
//! for a few minutes only, so [`Client::send`](super::Client::send) requests the next one as soon as the registry refuses the last.

use std::cell::RefCell;

use reqwest::Url;
use serde::Deserialize;

/// The token that a registry accepts for one repository. It is empty until the registry asks for one.
#[derive(Default)]
pub(crate) struct RegistryToken(RefCell<Option<String>>);

impl std::fmt::Debug for RegistryToken {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RegistryToken").finish_non_exhaustive()
    }
}

impl RegistryToken {
    /// Returns the token, if a registry has asked for one.
    pub(super) fn value(&self) -> Option<String> {
        self.0.borrow().clone()
    }

    /// Replaces the token by the one in `answer`, the answer of a token server. Returns `false` if there is none.
    pub(super) fn replace(&self, answer: &[u8]) -> bool {
        let token =
            serde_json::from_slice(answer).ok().and_then(|IssuedToken { token, access_token }| token.or(access_token));
        let is_issued = token.is_some();
        *self.0.borrow_mut() = token;
        is_issued
    }
}

/// The answer of a token server. The specification allows either name, and both together, as Docker Hub sends them.
#[derive(Deserialize)]
struct IssuedToken {
    token: Option<String>,
    access_token: Option<String>,
}

/// Returns the address for requesting a token. `challenge` is the header `WWW-Authenticate` of a registry.
pub(super) fn token_address(challenge: &str) -> Option<Url> {
    let (scheme, rest) = challenge.split_once(' ')?;
    let value = |key: &str| {
        let at = rest.find(&format!("{key}=\""))? + key.len() + 2;
        rest[at..].split('"').next()
    };
    let mut url = Url::parse(value("realm").filter(|_| scheme.eq_ignore_ascii_case("Bearer"))?).ok()?;
    // Each scope is a parameter of its own.
    let scopes = value("scope").into_iter().flat_map(str::split_whitespace).map(|scope| ("scope", scope));
    url.query_pairs_mut().extend_pairs(value("service").map(|service| ("service", service)).into_iter().chain(scopes));
    Some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_address_for_a_token_comes_from_the_registrys_challenge() {
        // The first challenge is an answer of Docker Hub, from the specification.
        let challenge = "Bearer realm=\"https://auth.docker.io/token\",service=\"registry.docker.io\",\
                         scope=\"repository:samalba/my-app:pull,push\"";
        let pairs = |challenge| {
            let url = token_address(challenge)?;
            Some((url.path().to_owned(), url.query_pairs().into_owned().collect::<Vec<_>>()))
        };
        let pair = |key: &str, value: &str| (key.to_owned(), value.to_owned());
        let service = pair("service", "registry.docker.io");
        let scope = pair("scope", "repository:samalba/my-app:pull,push");
        assert_eq!(pairs(challenge), Some(("/token".to_owned(), vec![service, scope])));
        assert_eq!(pairs("Basic realm=\"registry\""), None);
        let several =
            "bearer realm=\"https://registry.example/auth?a=b\",scope=\"repository:one:pull repository:two:pull\"";
        let expected = [pair("a", "b"), pair("scope", "repository:one:pull"), pair("scope", "repository:two:pull")];
        assert_eq!(pairs(several), Some(("/auth".to_owned(), expected.to_vec())));
    }

    #[test]
    fn a_token_is_read_under_both_names() {
        let token = RegistryToken::default();
        for (answer, expected) in [
            (r#"{"token":"a","expires_in":300,"issued_at":"2009-11-10T23:00:00Z"}"#, Some("a")),
            (r#"{"access_token":"b"}"#, Some("b")),
            (r#"{"token":"c","access_token":"c","expires_in":300}"#, Some("c")),
            (r#"{"errors":[]}"#, None),
        ] {
            assert_eq!((token.replace(answer.as_bytes()), token.value().as_deref()), (expected.is_some(), expected));
        }
    }
}
