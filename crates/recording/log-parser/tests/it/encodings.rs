//! File encodings: a file is decoded by its byte order mark or its mapping, or refused.

use std::io::Write as _;
use std::os::fd::AsRawFd as _;
use std::path::Path;
use std::sync::Arc;

use muniment_core::v1::record::Body;
use muniment_core::{Hash, Suite};
use muniment_log_parser::{FileError, IntakeError, Mapping, RowError, RowFault, Rows, built_in};

use crate::ordinary::body;
use crate::rows::{CSV, XROAD, file, first, gzip, import, read_as, refusal, xroad_line};

/// What the refusal of a file that is not UTF-8 advises.
const SET_ENCODING: &str = "set `encoding` in the mapping";

#[test]
fn a_file_is_read_in_its_encoding_by_name_or_mark() {
    let folder = tempfile::tempdir().unwrap();
    let text = "\u{7f16}\u{53f7};day;ok;\u{5907}\u{6ce8}\r\n\u{7532}-1;0;yes;\u{7532}\r\n";
    let mapping = CSV.replace(r#"field = "id""#, "field = \"\u{7f16}\u{53f7}\"");
    let named = |encoding: &str| mapping.replace("[record]", &format!("encoding = \"{encoding}\"\n[record]"));
    let gb18030 = b"\xb1\xe0\xba\xc5;day;ok;\xb1\xb8\xd7\xa2\r\n\xbc\xd7-1;0;yes;\xbc\xd7\r\n";
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let marked = [&b"\xff\xfe"[..], &utf16].concat();
    let in_utf8 = format!("\u{feff}{text}").into_bytes();
    for (content, mapping) in [
        (text.as_bytes(), mapping.clone()),
        (gb18030, named("gb18030")),
        (gb18030, named("gbk")),
        (&utf16, named("utf-16le")),
        (&marked, mapping.clone()),
        (&marked, named("gbk")),
        // `--rejects` saves rows like this, whatever their original encoding.
        (&in_utf8, named("gbk")),
        (&in_utf8, named("utf-16le")),
    ] {
        let row = first(content, &mapping).unwrap();
        let Some(Body::AccessExecuted(access)) = row.record.body else { panic!("{row:?}") };
        assert_eq!(access.exchange, "\u{7532}-1");
    }
    for (content, mapping, advice) in [
        (&gb18030[..], mapping.clone(), "set `encoding` in the mapping"),
        (text.as_bytes(), named("gbk"), "check the name and `encoding`"),
    ] {
        let path = file(&folder, "header.csv", content);
        let error = Rows::open(&path, &Mapping::parse("m", &mapping).unwrap(), import()).err().unwrap();
        assert!(error.to_string().contains(advice), "{error}");
    }
}

/// Returns, for each format, a mapping and a file whose rows have this character in their ID.
fn formats(character: &str) -> [(String, String); 5] {
    let numbers = 1..4;
    let objects: String = numbers
        .clone()
        .map(|n| format!("{{\"id\":\"{character}-{n}\",\"day\":0,\"ok\":\"yes\"}}\n"))
        .collect();
    let lines: String = numbers.map(|n| format!("{character}-{n},0,yes\n")).collect();
    let format = |format: &str| CSV.replace("format = \"csv\"", format);
    let text = "format = \"text\"\nrow = '(?<id>[^,]+),(?<day>[^,]+),(?<ok>[^,]+)'";
    let container = objects.lines().map(|line| {
        let (begins, ends) = line.split_at(20);
        let time = "2026-12-16T01:30:00.1Z stdout";
        format!("{time} P {begins}\n{time} F {ends}\n")
    });
    [
        (format("format = \"json-lines\""), container.collect()),
        (format("format = \"json-lines\""), objects.clone()),
        (format("format = \"json\""), format!("[{}]", objects.replace("}\n", "},").trim_end_matches(','))),
        (CSV.to_owned(), format!("id,day,ok\n{lines}")),
        (format(text), lines),
    ]
}

/// Rejected rows must keep their original bytes, or they could never be decoded correctly.
#[test]
fn a_row_that_was_read_in_the_wrong_encoding_can_be_read_again_in_the_right_one() {
    let folder = tempfile::tempdir().unwrap();
    // In GBK, the second bytes of these characters are a backslash, braces and a bar.
    let character = encoding_rs::GBK.decode(b"\x81\x5c\x81\x7b\x81\x7d\x81\x7c").0;
    for (mapping, text) in formats(&character) {
        let with_encoding = |encoding: &str| format!("encoding = \"{encoding}\"\n{mapping}");
        let expected: Vec<_> =
            read_as("log", text.as_bytes(), &mapping).into_iter().map(Result::unwrap).collect();
        assert_eq!(expected.len(), 3);
        let in_gbk = encoding_rs::GBK.encode(&text).0.into_owned();
        for (log, wrong, right) in [
            (text.as_bytes(), "gb18030", "utf-8"),
            (text.as_bytes(), "shift_jis", "utf-8"),
            (text.as_bytes(), "utf-16le", "utf-8"),
            (&in_gbk, "utf-8", "gbk"),
            (&in_gbk, "windows-1252", "gbk"),
        ] {
            let certain = format!("encoding_is_certain = true\n{}", with_encoding(wrong));
            let wrong_mapping = Mapping::parse("lie", &certain).unwrap();
            let mut rows = Rows::open(&file(&folder, "log", log), &wrong_mapping, import()).unwrap();
            let mut kept = format!("{}\n", muniment_log_parser::KEPT_AS_IS).into_bytes();
            kept.extend([rows.header(), if rows.header().is_empty() { b"" } else { b"\n" }].concat());
            while rows.next().is_some() {
                kept.extend([rows.raw(), b"\n"].concat());
            }
            let again = read_as("again", &kept, &with_encoding(right)).into_iter().map(Result::unwrap);
            let again: Vec<_> = again.map(|row| row.record).collect();
            let expected: Vec<_> = expected.iter().map(|row| row.record.clone()).collect();
            assert_eq!(again, expected, "{wrong}: {mapping}");
        }
    }
}

#[test]
fn utf_16_without_a_mark_needs_the_mapping_to_name_it() {
    let folder = tempfile::tempdir().unwrap();
    for (mapping, text) in formats("\u{7532}") {
        let expected: Vec<_> =
            read_as("log", text.as_bytes(), &mapping).into_iter().map(Result::unwrap).collect();
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for (content, encoding) in [(&little, "utf-16le"), (&big, "utf-16be"), (&gzip(&little), "utf-16le")] {
            let rows = read_as("log", content, &format!("encoding = \"{encoding}\"\n{mapping}"));
            let rows: Vec<_> = rows.into_iter().map(Result::unwrap).collect();
            assert_eq!(rows, expected, "{encoding}: {mapping}");

            let unnamed = Mapping::parse("m", &mapping.replace("row_bytes_max = 64", "")).unwrap();
            let errors: Vec<String> = match Rows::open(&file(&folder, "log", content), &unnamed, import()) {
                Ok(rows) => rows.map(|row| row.unwrap_err().to_string()).collect(),
                Err(error) => vec![error.to_string()],
            };
            assert!(errors[0].contains("`encoding"), "{errors:?}");
        }
    }
    // The NUL bytes that a crash leaves in a log are not UTF-16.
    let good = xroad_line("Client", "RestTest", "");
    let objects = XROAD.replace("json-lines", "json");
    // A restarted program continues after the NUL bytes, on the same line.
    for (mapping, end) in [(XROAD, "\n"), (XROAD, ""), (&objects, "\n"), (&objects, "")] {
        for zeros in [1, 2, 4_001] {
            let log = format!("{good}\n{}{end}{good}\n", "\0".repeat(zeros));
            let path = file(&folder, "log", log.as_bytes());
            let mut rows = Rows::open(&path, &Mapping::parse("test", mapping).unwrap(), import()).unwrap();
            assert_eq!(rows.by_ref().map(Result::unwrap).count(), 2, "{zeros} {end:?}");
            assert_eq!(rows.holes(), u64::from(zeros > 1), "{zeros} {end:?}");
        }
    }
}

/// Rows in one encoding would be read in the other.
#[test]
fn rejects_in_two_encodings_are_not_read_as_one_file() {
    let good = xroad_line("Client", "RestTest", "");
    let file_of = |first: &str| format!("{first}\n{good}\n");
    let [utf8, as_is] = [muniment_log_parser::KEPT, muniment_log_parser::KEPT_AS_IS].map(file_of);
    for (one, other) in [(&utf8, &as_is), (&as_is, &utf8)] {
        let rows = read_as("all", [one.as_str(), one, other].concat().as_bytes(), XROAD);
        assert_eq!(rows.len(), 3);
        let message = rows[2].as_ref().unwrap_err().to_string();
        assert!(
            message.contains("all: line 5: the encoding or container log format changes here"),
            "{message}"
        );
    }
}

/// A text log whose rows have these IDs.
fn log_of(ids: &[Vec<u8>]) -> Vec<u8> {
    ids.iter().flat_map(|id| [id, &b",0,yes,\n"[..]].concat()).collect()
}

/// The mapping for such a log, with further keys.
fn text_mapping(more: &str) -> String {
    let format = "format = \"text\"\nrow = '(?<id>[^,]+),(?<day>[^,]+),(?<ok>[^,]+),(?<note>.*)'";
    CSV.replace("format = \"csv\"", &format!("{format}\n{more}"))
}

/// How many rows with these IDs become records, and why the others do not.
fn records_of(ids: &[Vec<u8>], more: &str) -> (usize, Vec<RowFault>) {
    let rows = read_as("log", &log_of(ids), &text_mapping(more));
    let faults = rows.iter().filter_map(|row| match row {
        Ok(_) => None,
        Err(IntakeError::Row(error)) => Some(error.fault.clone()),
        Err(error) => panic!("{error}"),
    });
    (rows.iter().filter(|row| row.is_ok()).count(), faults.collect())
}

fn in_gbk(text: &str) -> Vec<u8> {
    encoding_rs::GBK.encode(text).0.into_owned()
}

/// Garbled names would be permanent, so the check must reach beyond a file's first 64 KiB.
#[test]
fn one_undecodable_value_anywhere_refuses_the_whole_file() {
    for ((mapping, plain), (_, log)) in formats("plain").into_iter().zip(formats("甲")) {
        let log = plain.repeat(2_000) + &log;

        for content in [in_gbk(&log), gzip(&in_gbk(&log))] {
            let message = refusal(&content, &mapping);
            assert!(message.contains(SET_ENCODING), "{message}");
        }

        let message = refusal(log.as_bytes(), &format!("encoding = \"gbk\"\n{mapping}"));
        assert!(message.contains("not valid GBK, the mapping's encoding; correct `encoding`"), "{message}");
    }
}

/// The first two words are also valid UTF-8, with other characters.
#[test]
fn gbk_that_is_valid_utf_8_is_refused_with_the_rest_of_the_file() {
    let words = ["系统", "目录", "中国"].map(in_gbk);
    assert_eq!(records_of(&words, "encoding = \"gbk\""), (3, vec![]));

    let message = refusal(&log_of(&words), &text_mapping(""));
    assert!(message.contains("refused at line 3") && message.contains(SET_ENCODING), "{message}");

    // The last row needs no line ending for that.
    assert!(refusal(log_of(&words).trim_ascii_end(), &text_mapping("")).contains(SET_ENCODING));
}

#[test]
fn a_pipe_is_refused_by_its_start_or_ends_at_the_first_undecodable_value() {
    let mapping = Mapping::parse("m", &text_mapping("")).unwrap();
    let gbk = log_of(&["中国", "系统"].map(in_gbk));
    let open = |start: &[u8]| {
        let (reader, mut writer) = std::io::pipe().unwrap();
        writer.write_all(start).unwrap();
        let path = format!("/dev/fd/{}", reader.as_raw_fd());
        (Rows::open(Path::new(&path), &mapping, import()), writer)
    };

    let (refused, _) = open(&[&log_of(&[in_gbk("系统")])[..], &gbk].concat());
    assert!(matches!(refused, Err(FileError::Encoding { .. })));

    let (rows, mut writer) = open(b"plain,0,yes,\n");
    writer.write_all(&gbk).unwrap();
    drop(writer);
    let rows: Vec<_> = rows.unwrap().collect();
    assert!(matches!(&rows[..], [Ok(_), Err(IntakeError::File(FileError::Encoding { .. }))]), "{rows:?}");
}

/// Otherwise one request could keep all the others of a bridge's body out of the ledger.
#[test]
fn in_memory_an_undecodable_value_loses_only_its_row() {
    let mapping = Arc::new(Mapping::parse("m", &text_mapping("")).unwrap());
    let log = log_of(&[b"a\xff".to_vec(), "甲".into()]);

    let rows: Vec<_> = Rows::of_bytes("body", log.into(), &mapping, Arc::new(import())).unwrap().collect();
    let [Err(IntakeError::Row(RowError { fault: RowFault::NotUtf8, .. })), Ok(_)] = &rows[..] else {
        panic!("{rows:?}")
    };
}

/// A live log may end within a character, and a power failure may cut one in half.
#[test]
fn a_row_that_is_cut_within_a_character_does_not_refuse_its_file() {
    let row = "甲,0,yes,乙\n".as_bytes();
    let cut = &row[..row.len() - 2];

    for log in [[row, cut].concat(), [row, cut, b"\0\0\0\n"].concat()] {
        let rows = read_as("log", &log, &text_mapping(""));
        assert!(matches!(&rows[..], [Ok(_), Err(IntakeError::Row(_))]), "{rows:?}");
    }
}

/// An optional field would otherwise be silently absent.
#[test]
fn a_field_whose_name_is_undecodable_refuses_the_file() {
    let mapping = CSV.replace("\"csv\"", "\"json-lines\"").replace("field = \"rows\"", "field = \"行数\"");
    let log = in_gbk("{\"id\":\"a\",\"day\":0,\"ok\":\"yes\",\"行数\":7}\n");

    assert!(refusal(&log, &mapping).contains(SET_ENCODING));
}

/// A registry's damaged row must not hide the revocations in its other rows.
#[test]
fn a_header_that_confirms_the_encoding_confines_invalid_bytes_to_their_row() {
    let mapping = CSV.replace("field = \"id\"", "field = \"编号\"");
    let log = ["编号,day,ok,note\n甲,0,yes,".as_bytes(), b"\xe4\xb9\n\xe4\xb9,0,yes,\n"].concat();

    let rows = read_as("log", &log, &mapping);
    let [Ok(whole), Err(IntakeError::Row(damaged))] = &rows[..] else { panic!("{rows:?}") };
    assert_eq!((&*body(&whole.record).exchange, &damaged.fault), ("甲", &RowFault::NotUtf8));
}

/// The ledger remembers imported rows by these digests, so they can never change.
#[test]
fn a_digest_covers_the_raw_bytes_of_a_row_or_the_utf_8_of_utf_16() {
    let folder = tempfile::tempdir().unwrap();
    let text = "id,day,ok\r\n甲,0,yes\r\n";
    let utf16: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let mapping = Mapping::parse("m", &format!("encoding = \"gbk\"\n{CSV}")).unwrap();

    for (content, row) in [(in_gbk(text), in_gbk("甲,0,yes")), (utf16, "甲,0,yes".into())] {
        let mut rows = Rows::open(&file(&folder, "log", &content), &mapping, import()).unwrap();
        rows.next().unwrap().unwrap();
        assert_eq!(rows.digest(), Suite::Blake3.hash(&[&Hash([0; 32]).0, &row]));
    }
}

/// Each variant gives the records of its sample or, if the mapping does not name its encoding, none.
#[test]
fn no_ordinary_variant_of_a_sample_is_misread() {
    let folder = tempfile::tempdir().unwrap();
    let records = |content: &[u8], mapping: &str| {
        let mapping = Mapping::parse("m", mapping).unwrap();
        let rows = Rows::open(&file(&folder, "log", content), &mapping, import())?;
        let records = rows.map(|row| row.map(|row| row.record).map_err(|error| error.to_string()));
        Ok::<Vec<_>, FileError>(records.collect())
    };

    let [_, json_lines, _, csv, _] = formats("医院甲");
    let permits = include_str!("../../../../../tests/support/synthetic/cn-permits.csv");
    let permits_mapping = built_in::text_of("cn-permits-1-valid".as_ref()).unwrap();
    for (mapping, sample) in [json_lines, csv, (permits_mapping.into(), permits.to_owned())] {
        let expected = records(sample.as_bytes(), &mapping).unwrap();
        assert!(!expected.is_empty() && expected.iter().all(Result::is_ok), "{expected:?}");

        let mut texts = vec![sample.clone(), sample.replace('\n', "\r\n")];
        if !sample.starts_with('{') {
            let quoted = |line: &str| format!("\"{}\"\r\n", line.replace(',', "\",\""));
            texts.extend([sample.replace('\n', "\r"), sample.lines().map(quoted).collect()]);
        }

        for text in texts {
            let marked = format!("\u{feff}{text}");
            let little: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
            let big: Vec<u8> = marked.encode_utf16().flat_map(u16::to_be_bytes).collect();
            for content in [text.as_bytes(), marked.as_bytes(), &little, &big] {
                assert_eq!(records(content, &mapping).unwrap(), expected, "{text}");
            }

            let named = format!("encoding = \"gb18030\"\n{mapping}");
            assert_eq!(records(&in_gbk(&text), &named).unwrap(), expected, "{text}");
            assert!(refusal(&in_gbk(&text), &mapping).contains(SET_ENCODING), "{text}");
            assert!(refusal(text.as_bytes(), &named).contains("`encoding`"), "{text}");
        }
    }
}

#[test]
fn a_file_in_the_encoding_that_the_mapping_names_is_read_whatever_its_texts_are() {
    use encoding_rs::{BIG5, EUC_JP, EUC_KR, GB18030, GBK, SHIFT_JIS, WINDOWS_1251};
    let digits = (1_000..1_060).map(|number: u32| {
        let wide = |digit| char::from_u32(0xff10 + digit).unwrap();
        [1_000, 100, 10, 1].iter().map(|unit| wide(number / unit % 10)).collect::<String>()
    });
    let digits = digits.collect::<Vec<_>>();
    let letters = |first: u32, count: u32| {
        let letter = move |at: u32| char::from_u32(first + at % count).unwrap();
        (0..60)
            .map(move |name| (0..6).map(|at| letter(name * 7 + at * at)).collect::<String>())
            .collect::<Vec<_>>()
    };
    let (russian, kana) = (letters(0x430, 32), letters(0xff71, 40));
    // Names that the log has masked.
    let hidden = |first: u32| {
        (0..60).map(move |name| format!("{}** {name}", char::from_u32(first + 7 * name).unwrap()))
    };
    let (hidden_chinese, hidden_korean) =
        (hidden(0x4e00).collect::<Vec<_>>(), hidden(0xac00).collect::<Vec<_>>());
    let mut chinese = letters(0x4e00, 9);
    chinese.push("\u{9673}\u{7d05}".to_owned());
    for (texts, encoding) in [
        (&digits, GB18030),
        (&digits, BIG5),
        (&digits, EUC_JP),
        (&digits, SHIFT_JIS),
        (&russian, GBK),
        (&russian, WINDOWS_1251),
        (&kana, SHIFT_JIS),
        (&hidden_chinese, GBK),
        (&hidden_korean, EUC_KR),
        (&chinese, GBK),
    ] {
        let log = texts.iter().map(|text| encoding.encode(text).0.into_owned()).collect::<Vec<_>>();
        let setting = format!("encoding = \"{}\"", encoding.name());
        assert_eq!(records_of(&log, &setting), (log.len(), vec![]), "{}: {texts:?}", encoding.name());
    }
}

/// Reading the whole file as UTF-16 would lose the first access and garble another.
#[test]
fn a_log_that_switches_to_utf_16_keeps_its_earlier_rows_and_reports_the_rest() {
    let utf16 = "bob,0,yes\r\ncarl,0,yes\r\ndora,0,yes\r\n".encode_utf16().flat_map(u16::to_le_bytes);
    let log = [&b"a-long-name-of-somebody,0,yes\n"[..], &utf16.collect::<Vec<u8>>()].concat();
    let mapping =
        CSV.replace("format = \"csv\"", "format = \"text\"\nrow = '(?<id>[^,]+),(?<day>[^,]+),(?<ok>.*)'");
    let rows = read_as("log", &log, &mapping);
    assert!(rows.len() > 3 && rows[0].is_ok() && rows[1..].iter().all(Result::is_err), "{rows:?}");
}

/// A row must not be skipped because the value that `only` tests is garbled.
#[test]
fn bytes_that_the_named_encoding_does_not_have_make_a_row_unreadable() {
    let only =
        "encoding = \"gbk\"\nencoding_is_certain = true\nonly = { field = \"id\", equals = \"\u{4e2d}\" }";
    let garbled = [&in_gbk("\u{4e2d}")[..], b"\xff"].concat();
    let (records, faults) = records_of(&[in_gbk("\u{4e2d}"), garbled], only);
    assert_eq!((records, faults.len()), (1, 1));
    assert!(faults[0].to_string().contains("not valid GBK"), "{faults:?}");
    // An unmapped column may hold anything.
    let mapping = format!("encoding = \"gbk\"\n{CSV}");
    first(b"id,day,ok,remark\na,0,yes,\xff\n", &mapping).unwrap();
    first("id,day,ok,remark\na,0,yes,\u{7532}\u{4e59}\n".as_bytes(), &mapping).unwrap();
}

#[test]
fn the_first_line_of_a_rejects_file_sets_its_encoding() {
    // An editor has removed the byte order mark.
    let kept = format!("{}\nid,day,ok\n\u{7532}\u{4e59},0,yes\n", muniment_log_parser::KEPT);
    let row = first(kept.as_bytes(), &format!("encoding = \"gbk\"\n{CSV}")).unwrap();
    let Some(Body::AccessExecuted(access)) = &row.record.body else { panic!("{row:?}") };
    assert_eq!((row.at.line, access.exchange.as_str()), (3, "\u{7532}\u{4e59}"));
}

#[test]
fn an_unmapped_column_may_hold_anything() {
    first(b"id,day,ok,remark\na,0,yes,\xbc\xd7\n", CSV).unwrap();
    let good = xroad_line("Client", "RestTest", r#","remark":"?""#).into_bytes();
    let other: Vec<u8> = good.into_iter().map(|byte| if byte == b'?' { 0xbc } else { byte }).collect();
    first(&other, XROAD).unwrap();
}

/// A program that truncates a text to a number of bytes may split a character.
#[test]
fn half_a_character_in_an_unmapped_column_is_ignored_if_the_encoding_is_certain() {
    let csv = b"id,day,ok,note\n\xbc\xd7-1,0,yes,\xb1\xb8\xd7\n";
    let named = CSV.replace("[record]", "encoding = \"gbk\"\n[record]");
    assert!(refusal(csv, &named).contains("not valid GBK"));
    let certain = named.replace("[record]", "encoding_is_certain = true\n[record]");
    first(csv, &certain).unwrap();
    let in_mapped = b"id,day,ok,note\n\xbc\xd7-\xbc,0,yes,\n";
    assert_eq!(first(in_mapped, &certain).unwrap_err(), RowFault::InvalidEncoding { encoding: "GBK" });
}

#[test]
fn a_few_invalid_bytes_do_not_block_other_names_if_the_encoding_is_certain() {
    let names = ["\u{645}\u{62d}\u{645}\u{62f}", "\u{631}\u{634}\u{627}", "\u{644}\u{64a}\u{644}\u{649}"];
    let mut ids: Vec<Vec<u8>> = names.iter().cycle().take(300).map(|name| name.as_bytes().to_vec()).collect();
    ids.push(b"caf\xe9".to_vec());
    assert_eq!(records_of(&ids, "encoding_is_certain = true"), (300, vec![RowFault::NotUtf8]));
}

/// The GBK word for "system" is also valid UTF-8, and would permanently become two Greek letters.
#[test]
fn a_gbk_word_is_not_read_as_utf_8_in_a_short_file() {
    let csv = b"id,day,ok,note\n\xcf\xb5\xcd\xb3,0,yes,\xcd\xf5\n";
    assert!(refusal(csv, CSV).contains(SET_ENCODING));
}

/// Only an unmapped cell shows that this file is GBK, and it is in another row or in the header.
#[test]
fn invalid_bytes_anywhere_refuse_a_file_whose_mapped_values_depend_on_the_encoding() {
    for log in [
        "id,day,ok,note\n系统,0,yes,\na,0,yes,王\n",
        "id,day,ok,note\na,0,yes,王\n系统,0,yes,\n",
        "id,day,ok,备注\n系统,0,yes,\n",
    ] {
        assert!(refusal(&in_gbk(log), CSV).contains(SET_ENCODING), "{log}");
    }
}

/// A tar archive has `ustar` and a NUL byte at offset 257. A caller can put the word there.
#[test]
fn a_log_is_not_taken_for_a_tar_archive_because_of_a_word() {
    let log = format!("{:<256}mustard\n", "a,0,yes,");
    let mapping = text_mapping("").replace("row_bytes_max = 64", "");
    assert!(matches!(&read_as("log", log.as_bytes(), &mapping)[..], [Ok(_)]));

    for magic in ["ustar\0", "ustar  \0"] {
        let archive = format!("{:\0<257}{magic}", "log");
        assert!(refusal(archive.as_bytes(), &mapping).contains("a tar archive"));
    }
}

#[test]
fn a_table_with_other_space_before_a_quote_is_refused() {
    for space in ["\t", "\u{3000}"] {
        let file = format!("name,title\na,{space}\"b\"\n");
        let error = muniment_log_parser::Table::parse(file.as_bytes(), &["name", "title"]).err().unwrap();
        assert!(error.contains("line 2"), "{error}");
    }
}
