//! Creates the ids and keys that several nodes share besides authorities: the cluster's id, the key for tokens, and the key for
//! Secrets.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use fmp_core::{Secret, resource::KeyNumber};
use rcgen::KeyPair;
use zeroize::Zeroizing;

use super::{PkiError, hex, random};

/// A new id, key or authority with its public and its secret part.
#[derive(Debug)]
pub struct Made {
    /// The public part, or `None` if all parts are secret.
    pub public: Option<String>,
    /// The secret part, or `None` if all parts are public.
    pub private: Option<Secret>,
}

/// Creates a cluster id of 128 random bits, so that no two clusters have the same id.
///
/// # Errors
/// [`PkiError::Random`] if the system returns no random numbers.
pub fn cluster_id() -> Result<Made, PkiError> {
    Ok(Made { public: Some(format!("{}\n", hex(&random::<16>()?))), private: None })
}

/// Creates a key pair for the tokens of service accounts.
///
/// # Errors
/// [`PkiError::Sign`] if the key pair can't be created.
pub fn service_account_key() -> Result<Made, PkiError> {
    let key = KeyPair::generate().map_err(PkiError::Sign)?;
    Ok(Made { public: Some(key.public_key_pem()), private: Some(Secret::new(key.serialize_pem())) })
}

/// Creates a configuration with which the apiserver encrypts Secrets in etcd. The apiserver can still read Secrets that were
/// written without encryption.
///
/// `secretbox` is the strongest of the encryption providers that need no separate service
/// (<https://kubernetes.io/docs/tasks/administer-cluster/encrypt-data/#providers>).
///
/// # Errors
/// [`PkiError::Random`] if the system returns no random numbers.
pub fn encryption_config() -> Result<Made, PkiError> {
    let key = entry_of_new_key(KeyNumber::FIRST)?;
    let text = format!(
        "apiVersion: apiserver.config.k8s.io/v1\n\
         kind: EncryptionConfiguration\n\
         resources:\n\
         - resources: [secrets]\n\
         \x20 providers:\n\
         \x20 - secretbox:\n\
         \x20     keys:\n\
         {}\
         \x20 - identity: {{}}\n",
        *key
    );
    Ok(Made { public: None, private: Some(Secret::new(text)) })
}

/// Creates a later key with which the apiserver encrypts Secrets. The file has two lines, which belong into the list of keys of
/// such a configuration.
///
/// # Errors
/// [`PkiError::Random`] if the system returns no random numbers.
pub fn encryption_key(number: KeyNumber) -> Result<Made, PkiError> {
    Ok(Made { public: None, private: Some(Secret::new(std::mem::take(&mut *entry_of_new_key(number)?))) })
}

/// A new key as the configuration lists it. The apiserver writes the name of the key before each value that the key encrypts.
fn entry_of_new_key(number: KeyNumber) -> Result<Zeroizing<String>, PkiError> {
    let key = Zeroizing::new(BASE64_STANDARD.encode(Zeroizing::new(random::<32>()?)));
    Ok(Zeroizing::new(format!("\x20     - name: key-{number}\n\x20       secret: {}\n", *key)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_new_value_shows_its_secret_part() {
        for made in [cluster_id(), service_account_key(), encryption_config(), encryption_key(KeyNumber::FIRST)] {
            let shown = format!("{:?}", made.unwrap());
            assert!(!shown.contains("PRIVATE") && !shown.contains("secret:"), "{shown}");
        }
    }

    /// The lines that list a key, without the key itself.
    fn listed_keys(made: &Made) -> Vec<String> {
        let text = String::from_utf8(made.private.as_ref().unwrap().expose().to_vec()).unwrap();
        let lines = text.lines().filter(|line| line.starts_with("      ") && !line.ends_with(" keys:"));
        lines.map(|line| line.split_inclusive("secret: ").next().unwrap().to_owned()).collect()
    }

    #[test]
    fn a_later_key_is_listed_like_the_first_one() {
        let later = encryption_key(KeyNumber::FIRST).unwrap();
        assert_eq!(listed_keys(&later), ["      - name: key-1", "        secret: "]);
        assert_eq!(listed_keys(&later), listed_keys(&encryption_config().unwrap()));
    }

    #[test]
    fn no_two_clusters_share_an_id() {
        assert_ne!(cluster_id().unwrap().public, cluster_id().unwrap().public);
    }
}
