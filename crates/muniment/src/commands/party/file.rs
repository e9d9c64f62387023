//! Reads a CSV file of names and titles.

use std::collections::BTreeMap;
use std::path::Path;

use muniment_core::v1::Word;
use muniment_io::UsageError;
use muniment_log_parser::Table;

use super::entries;

/// Several times the size of a full list in UTF-16.
const FILE_BYTES_MAX: usize = 1024 * 1024;

pub(super) fn read(path: &Path) -> Result<Vec<Word>, UsageError> {
    let bytes = muniment_io::read_small(path, FILE_BYTES_MAX).map_err(|error| error.to_string());
    let words = bytes.and_then(|bytes| parse(&bytes));
    words.map_err(|error| UsageError(format!("{}: {error}", path.display())))
}

fn parse(bytes: &[u8]) -> Result<Vec<Word>, String> {
    let table = Table::parse(bytes, &["name", "title"])?;
    if !table.is_unicode {
        return Err(Table::NOT_UNICODE.to_owned());
    }

    let name = table.column("name")?;
    let title = table.column("title")?;
    if title.is_none() && table.columns.iter().filter(|column| !column.is_empty()).count() > 1 {
        return Err(
            "no column is called `title`: rename the one with the titles, or keep only `name`".to_owned()
        );
    }

    let mut titles = BTreeMap::new();
    for (line, cells) in table.rows() {
        let cell = |at: Option<usize>| at.and_then(|at| cells.get(at)).map_or("", String::as_str);
        for Word { code, label } in
            entries(cell(name), cell(title)).map_err(|error| format!("line {line}: {error}"))?
        {
            if titles.insert(code.clone(), label.clone()).is_some_and(|earlier| earlier != label) {
                return Err(format!("line {line}: {code} has another title further up: keep one"));
            }
        }
    }
    if titles.is_empty() {
        return Err("it has no names below its header".to_owned());
    }
    Ok(titles.into_iter().map(|(code, label)| Word { code, label }).collect())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    #[test]
    fn ordinary_variants_give_the_clean_result() {
        let clean = "name,title\norg:clinic,\"Clinic, North\"\norg:z\u{fc}rich-*,合肥\n";
        let expected = parse(clean.as_bytes()).unwrap();
        assert_eq!((expected.len(), expected[0].label.as_str()), (2, "Clinic, North"));
        #[expect(clippy::little_endian_bytes, reason = "Windows writes UTF-16 so")]
        let utf16: Vec<u8> = format!("\u{feff}{clean}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        for variant in [
            format!("\u{feff}{}", clean.replace('\n', "\r\n")).as_bytes(),
            &utf16,
            "Parties\n\n Title ;NAME;note\nClinic, North;org:clinic;x\n合肥; org:zu\u{308}rich-*".as_bytes(),
            "name, title\norg:clinic, \"Clinic, North\" \n,\nname,title\norg:z\u{fc}rich-*,合肥,\n"
                .as_bytes(),
        ] {
            assert_eq!(parse(variant).as_ref(), Ok(&expected));
        }
    }

    #[test]
    fn a_bad_file_is_refused_with_its_line_and_a_remedy() {
        for (bytes, expected) in [
            (&b"name,title\norg:a,\xba\xcf"[..], "save it as"),
            (b"org:a,A", "begin the file with"),
            (b"name,label\norg:a,A", "no column is called `title`"),
            (b"name,title\n", "no names"),
            (b"name,title\n\nclinic,A", "line 3: \"clinic\" cannot be listed"),
            (b"name,title\norg:a,Hall, North", "line 2 has more cells"),
            (b"name,title\norg:a,\"Hall\norg:b,B", "line 2 has a quote"),
            (b"name,title\norg:a,A\norg:a,B", "line 3: org:a has another title"),
        ] {
            let error = parse(bytes).unwrap_err();
            assert!(error.contains(expected), "{error}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            failure_persistence: None,
            rng_seed: RngSeed::Fixed(1),
            ..ProptestConfig::default()
        })]

        #[test]
        fn what_is_written_as_csv_is_read_back(title in "[a-c合 ,;\"']{0,12}", noise in "[a-z:,;\"\n\t *]{0,40}") {
            let file = format!("name,title\n{}", crate::rows::csv_line(&["org:a", &title]));
            prop_assert_eq!(&parse(file.as_bytes()).unwrap()[0].label, title.trim());
            drop(parse(format!("name,title\n{noise}").as_bytes()));
        }
    }
}
