//! Compares the names in certificates (RFC 5280, sections 7.1 and 4.2.1.10).

use x509_parser::extensions::{GeneralName, GeneralSubtree, NameConstraints};

use super::der::{Fields, OID, SEQUENCE, SET, Value};
use super::oid;

/// UTF8String, PrintableString, TeletexString and IA5String.
const STRINGS: [u8; 4] = [0x0c, 0x13, 0x14, 0x16];
pub(super) const BMP_STRING: u8 = 0x1e;

/// A distinguished name, without the differences that do not count: string types, ASCII case and spaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Name(Vec<Vec<Attribute>>);

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Attribute {
    oid: Vec<u8>,
    /// The error is the encoding of a value that is not text.
    value: Result<String, Vec<u8>>,
}

impl Name {
    pub(super) fn parse(der: &[u8]) -> Option<Self> {
        let attribute = |value: Value<'_>| {
            let [oid, value] =
                <[_; 2]>::try_from(value.fields().all().filter(|_| value.tag == SEQUENCE)?).ok()?;
            let words = |text: String| text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
            let text = text(value.tag, value.content).map(|text| words(text).to_ascii_lowercase());
            let value = text.ok_or_else(|| value.whole.to_vec());
            (oid.tag == OID).then(|| Attribute { oid: oid.content.to_vec(), value })
        };
        let part = |set: Value<'_>| {
            let values = set.fields().all().filter(|values| set.tag == SET && !values.is_empty())?;
            let mut attributes = values.into_iter().map(attribute).collect::<Option<Vec<_>>>()?;
            attributes.sort();
            Some(attributes)
        };
        let parts = Fields(der).only(SEQUENCE, "").ok()?.fields().all()?;
        parts.into_iter().map(part).collect::<Option<_>>().map(Self)
    }

    fn texts<'a>(&'a self, oid: &'a [u8]) -> impl Iterator<Item = &'a str> {
        self.0
            .iter()
            .flatten()
            .filter(move |attribute| attribute.oid == oid)
            .filter_map(|attribute| attribute.value.as_deref().ok())
    }

    /// The mail addresses and host names in it, to which constraints apply too.
    pub(super) fn addresses(&self) -> impl Iterator<Item = GeneralName<'_>> {
        let is_host = |text: &&str| {
            text.contains('.')
                && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._".contains(&byte))
        };
        let hosts = self.texts(oid::COMMON_NAME).filter(is_host).map(GeneralName::DNSName);
        hosts.chain(self.texts(oid::EMAIL_ADDRESS).map(GeneralName::RFC822Name))
    }
}

/// The text of an ASN.1 string.
pub(super) fn text(tag: u8, content: &[u8]) -> Option<String> {
    match content.as_chunks() {
        (units, []) if tag == BMP_STRING => {
            char::decode_utf16(units.iter().copied().map(u16::from_be_bytes)).collect::<Result<_, _>>().ok()
        }
        _ => str::from_utf8(content).ok().filter(|_| STRINGS.contains(&tag)).map(str::to_owned),
    }
}

/// Whether a CA's constraints allow a name. They do not if they constrain its form, and this cannot compare
/// it.
pub(super) fn is_allowed(name: &GeneralName<'_>, constraints: &NameConstraints<'_>) -> bool {
    let compare = |subtrees: &Option<Vec<GeneralSubtree<'_>>>| -> Vec<Option<bool>> {
        let bases = subtrees.iter().flatten().map(|subtree| &subtree.base);
        let same_form = bases.filter(|base| std::mem::discriminant(*base) == std::mem::discriminant(name));
        same_form.map(|base| is_within(name, base)).collect()
    };
    let (permitted, excluded) =
        (compare(&constraints.permitted_subtrees), compare(&constraints.excluded_subtrees));
    (permitted.is_empty() || permitted.contains(&Some(true)))
        && excluded.iter().all(|is_match| *is_match == Some(false))
}

fn is_within(name: &GeneralName<'_>, base: &GeneralName<'_>) -> Option<bool> {
    match (name, base) {
        (GeneralName::DirectoryName(name), GeneralName::DirectoryName(base)) => {
            Some(Name::parse(name.as_raw())?.0.starts_with(&Name::parse(base.as_raw())?.0))
        }
        (GeneralName::DNSName(name), GeneralName::DNSName(base)) => {
            let (name, base) = (name.to_ascii_lowercase(), base.to_ascii_lowercase());
            let is_whole = |rest: &str| rest.is_empty() || rest.ends_with('.') || base.starts_with('.');
            Some(base.is_empty() || name.strip_suffix(&base).is_some_and(is_whole))
        }
        (GeneralName::RFC822Name(name), GeneralName::RFC822Name(base)) => {
            let (name, base) = (name.to_ascii_lowercase(), base.to_ascii_lowercase());
            let host = name.rsplit_once('@')?.1;
            Some(name == base || host == base || base.starts_with('.') && host.ends_with(&base))
        }
        _ => None,
    }
}
