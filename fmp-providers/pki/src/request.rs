//! Requests for certificates in the form PKCS #10. Work nodes have no authority, so they send such requests to the API.

use std::collections::BTreeSet;

use fmp_core::{Secret, resource::CertificateRequest};
use rcgen::KeyPair;
use x509_parser::{
    certification_request::X509CertificationRequest, cri_attributes::ParsedCriAttribute, extensions::ParsedExtension,
    pem::parse_x509_pem, prelude::FromDer as _,
};

use super::{
    Issued, PkiError,
    inspect::{names_in, texts},
    issue::subject,
};

/// The subject and the alternative names that a request asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateSubject {
    /// The common name.
    pub common_name: String,
    /// The organisations.
    pub organizations: BTreeSet<String>,
    /// The subject alternative names, such as `DNS:…` and `IP:…`.
    pub names: BTreeSet<String>,
}

/// Creates a key pair and a request for its certificate. The result has the request in the place of the certificate.
///
/// # Errors
/// The errors are those of [`issue`](crate::issue).
pub fn request(wanted: &CertificateRequest) -> Result<Issued, PkiError> {
    let key = KeyPair::generate().map_err(PkiError::Sign)?;
    let request = subject(wanted)?.serialize_request(&key).and_then(|request| request.pem());
    Ok(Issued { certificate: request.map_err(PkiError::Sign)?, key: Secret::new(key.serialize_pem()) })
}

/// Reads a request that another computer has written.
///
/// The signer is another program, which may read an ambiguous request in another way. So each part may be there only once, and
/// parts that [`request`] does not write are refused.
///
/// # Errors
/// [`PkiError::Request`] if the text is no such request.
pub fn read_request(pem: &str) -> Result<CertificateSubject, PkiError> {
    read(pem).ok_or(PkiError::Request)
}

fn read(pem: &str) -> Option<CertificateSubject> {
    if !pem.starts_with("-----BEGIN CERTIFICATE REQUEST-----\n") || pem.matches("-----").count() != 4 {
        return None;
    }
    let (_, block) = parse_x509_pem(pem.as_bytes()).ok()?;
    let (rest, parsed) = X509CertificationRequest::from_der(&block.contents).ok()?;
    let info = &parsed.certification_request_info;
    let common_names: Vec<String> = texts(info.subject.iter_common_name()).collect();
    let organizations: Vec<String> = texts(info.subject.iter_organization()).collect();
    let [common_name] = <[String; 1]>::try_from(common_names).ok()?;
    let is_plain = rest.is_empty() && info.subject.iter_attributes().count() == 1 + organizations.len();
    let names = match info.attributes() {
        [] => BTreeSet::new(),
        [attribute] => {
            let ParsedCriAttribute::ExtensionRequest(requested) = attribute.parsed_attribute() else { return None };
            let [extension] = &*requested.extensions else { return None };
            let ParsedExtension::SubjectAlternativeName(names) = extension.parsed_extension() else { return None };
            names_in(names)
        }
        _ => return None,
    };
    is_plain.then(|| CertificateSubject { common_name, organizations: organizations.into_iter().collect(), names })
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::{Authority, Usage};
    use rcgen::{CertificateParams, DnType, KeyUsagePurpose};

    use super::*;

    fn wanted() -> CertificateRequest {
        CertificateRequest {
            signer: Authority::Cluster,
            common_name: "system:node:work-1".to_owned(),
            organizations: BTreeSet::from(["system:nodes".to_owned()]),
            names: BTreeSet::from(["DNS:work-1".to_owned(), "IP:10.0.0.21".to_owned()]),
            usage: Usage::Server,
            days: 365,
            renew_days: 60,
        }
    }

    fn written(change: impl FnOnce(&mut CertificateParams)) -> String {
        let mut params = subject(&wanted()).unwrap();
        change(&mut params);
        params.serialize_request(&KeyPair::generate().unwrap()).unwrap().pem().unwrap()
    }

    #[test]
    fn a_request_is_read_as_it_was_meant() {
        for names in [wanted().names, BTreeSet::new()] {
            let wanted = CertificateRequest { names, ..wanted() };
            let read = read_request(&request(&wanted).unwrap().certificate).unwrap();
            let CertificateSubject { common_name, organizations, names } = read;
            assert_eq!((common_name, organizations, names), (wanted.common_name, wanted.organizations, wanted.names));
        }
    }

    #[test]
    fn an_ambiguous_request_is_refused() {
        let other = written(|params| params.distinguished_name.push(DnType::CommonName, "admin"));
        assert_eq!(read_request(&other).unwrap().common_name, "admin", "the library keeps one value of each kind");
        for text in [
            String::new(),
            "-----BEGIN CERTIFICATE REQUEST-----\n".to_owned(),
            format!("{other}{}", written(|_| {})),
            format!("x\n{other}"),
            written(|params| params.distinguished_name.push(DnType::CountryName, "XX")),
            written(|params| params.key_usages.push(KeyUsagePurpose::KeyCertSign)),
        ] {
            assert!(matches!(read_request(&text), Err(PkiError::Request)), "{text}");
        }
    }
}
