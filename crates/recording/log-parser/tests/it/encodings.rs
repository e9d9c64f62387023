//! File encodings: each row is decoded correctly or reported.

use muniment_core::v1::record::Body;
use muniment_log_parser::{IntakeError, Mapping, RowFault, Rows};

use crate::rows::{CSV, XROAD, file, first, gzip, import, read, read_as, xroad_line};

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
            let wrong_mapping = Mapping::parse("lie", &with_encoding(wrong)).unwrap();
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

/// The files have no byte order mark.
#[test]
fn utf_16_is_detected_by_its_nul_bytes() {
    let folder = tempfile::tempdir().unwrap();
    for (mapping, text) in formats("\u{7532}") {
        let expected: Vec<_> =
            read_as("log", text.as_bytes(), &mapping).into_iter().map(Result::unwrap).collect();
        let little: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let big: Vec<u8> = text.encode_utf16().flat_map(u16::to_be_bytes).collect();
        for content in [&little, &big, &gzip(&little)] {
            for setting in ["", "encoding = \"gbk\"\n", "encoding = \"utf-16le\"\n"] {
                let rows = read_as("log", content, &format!("{setting}{mapping}"));
                let rows: Vec<_> = rows.into_iter().map(Result::unwrap).collect();
                assert_eq!(rows, expected, "{setting}{mapping}");
            }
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

/// What becomes of rows with these ids in a log of text: how many are records, and why the others are none.
fn records_of(ids: &[Vec<u8>], more: &str) -> (usize, Vec<RowFault>) {
    let format = "format = \"text\"\nrow = '(?<id>[^,]+),(?<day>[^,]+),(?<ok>[^,]+),(?<note>.*)'";
    let mapping = CSV.replace("format = \"csv\"", &format!("{format}\n{more}"));
    let log = ids.iter().flat_map(|id| [id, &b",0,yes,\n"[..]].concat()).collect::<Vec<u8>>();
    let rows = read_as("log", &log, &mapping);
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

/// Garbled names would be permanent, so detection must reach beyond a file's first 64 KiB.
#[test]
fn utf_8_declared_as_another_encoding_is_rejected_anywhere_in_the_file() {
    let folder = tempfile::tempdir().unwrap();
    // An even number of characters is also valid GBK.
    for ((mapping, plain), (_, log)) in formats("plain").into_iter().zip(formats("\u{7532}\u{4e59}")) {
        let log = plain.repeat(1_000) + log.strip_prefix("id,day,ok\n").unwrap_or(&log);
        let log = log.replace("yes\nid,day,ok\n", "yes\n");
        let path = file(&folder, "log", log.as_bytes());
        for encoding in ["gbk", "gb18030", "big5", "shift_jis", "windows-1252"] {
            let rows = read(&path, &format!("encoding = \"{encoding}\"\n{mapping}"));
            assert_eq!(rows.len(), 3_003);
            assert!(rows[..3_000].iter().all(Result::is_ok));
            for row in &rows[3_000..] {
                let message = row.as_ref().unwrap_err().to_string();
                assert!(message.contains("looks like UTF-8"), "{encoding}: {message}");
                assert!(message.contains("remove `encoding`"), "{encoding}: {message}");
            }
        }
    }
}

/// Three in a hundred GBK names are also valid UTF-8, with other characters.
#[test]
fn gbk_that_is_valid_utf_8_is_judged_by_the_rest_of_the_file() {
    // "China", which is not valid UTF-8, and "system" and "contents", which are.
    let [china, system, contents] = ["\u{4e2d}\u{56fd}", "\u{7cfb}\u{7edf}", "\u{76ee}\u{5f55}"].map(in_gbk);
    let jose = "Jos\u{e9}".as_bytes().to_vec();
    let damaged = b"Jos\xc3".to_vec();
    let gbk = "encoding = \"gbk\"";
    let all = [china.clone(), system.clone(), contents, china.clone(), china.clone()];
    assert_eq!(records_of(&all, gbk), (5, vec![]));
    let (records, faults) = records_of(&all, "");
    assert_eq!(records, 0);
    assert!(
        faults.iter().all(|fault| fault.to_string().contains("set `encoding` in the mapping")),
        "{faults:?}"
    );
    // The only word that is not English.
    assert_eq!(records_of(&[system.clone(), b"root".to_vec()], gbk), (2, vec![]));
    assert_eq!(records_of(&[system.clone(), b"root".to_vec()], "").0, 1);
    // Names in UTF-8 are still accepted beside a damaged one.
    let names = [jose.clone(), damaged, jose.clone(), "\u{4e2d}".into()];
    assert_eq!(records_of(&names, "").0, 3);
    assert_eq!(records_of(&names, gbk).0, 0);
    // One invalid name makes the implausible ones count as another encoding, despite the valid names.
    let joined = [jose.clone(), jose.clone(), jose.clone(), china.clone(), system.clone()];
    assert_eq!(records_of(&joined, "").0, 3);
    // `encoding_is_certain` overrides the detection.
    let certain = |encoding: &str| format!("encoding = \"{encoding}\"\nencoding_is_certain = true");
    assert_eq!(records_of(&[jose], &certain("gbk")), (1, vec![]));
    assert_eq!(records_of(&[china, system], &certain("utf-8")).0, 1);
}

/// Names in Big5 or Shift_JIS are also valid GBK, and would be permanently garbled.
#[test]
fn a_file_in_another_encoding_than_declared_is_rejected() {
    let characters = ["\u{738b}", "\u{6797}", "\u{9ad8}", "\u{6c5f}", "\u{65b9}", "\u{91d1}"];
    let names = characters.iter().flat_map(|first| characters.map(|last| format!("{first}{last}")));
    let names = names.collect::<Vec<_>>();
    for written in [encoding_rs::GBK, encoding_rs::BIG5, encoding_rs::SHIFT_JIS] {
        let log = names.iter().map(|name| written.encode(name).0.into_owned()).collect::<Vec<_>>();
        for declared in [encoding_rs::GBK, encoding_rs::BIG5, encoding_rs::SHIFT_JIS, encoding_rs::GB18030] {
            let (written, declared) = (written.name(), declared.name());
            let (records, faults) = records_of(&log, &format!("encoding = \"{declared}\""));
            let is_right = written == declared || (written, declared) == ("GBK", "gb18030");
            assert_eq!(
                records,
                if is_right { names.len() } else { 0 },
                "{written} as {declared}: {faults:?}"
            );
            let certain = format!("encoding = \"{declared}\"\nencoding_is_certain = true");
            assert!(is_right || records_of(&log, &certain).0 > 0, "{written} as {declared}");
        }
    }
}

/// Texts that are unusual or give little evidence must not be refused if the mapping is right.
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
    // Cyrillic text is not accepted in a Latin or another Cyrillic encoding.
    let log = russian.iter().map(|text| WINDOWS_1251.encode(text).0.into_owned()).collect::<Vec<_>>();
    for other in ["windows-1252", "koi8-r", "iso-8859-5"] {
        let (records, faults) = records_of(&log, &format!("encoding = \"{other}\""));
        assert_eq!(records, 0, "{other}: {faults:?}");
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

/// The ASCII rows would otherwise be lost, as the start of the next row's first value.
#[test]
fn ascii_lines_within_utf_16_are_reported() {
    let utf16 = |text: &str| text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>();
    let mapping =
        CSV.replace("format = \"csv\"", "format = \"text\"\nrow = '(?<id>[^,]+),(?<day>[^,]+),(?<ok>.*)'");
    // The merged row is longer than the ordinary ones.
    let mapping = mapping.replace("row_bytes_max = 64", "row_bytes_max = 640");
    for ascii in ["carl,0,yes\r\ndora,0,yes\r\n", "carla,0,yes\r\ndora,0,yes\r\n"] {
        let log =
            [utf16("\u{feff}bob,0,yes\r\n"), ascii.into(), utf16("emma,0,yes\r\nfred,0,yes\r\n")].concat();
        let rows = read_as("log", &log, &mapping);
        assert!(rows[0].is_ok(), "{rows:?}");
        let fault = rows[1].as_ref().unwrap_err().to_string();
        assert!(fault.contains("line 2: contains ASCII lines"), "{fault}");
        // This is also true if the ASCII has an odd length, which misaligns the characters after it.
        assert_eq!(rows.iter().filter(|row| row.is_ok()).count(), 2);
    }
    let chinese =
        "\u{4e2d}\u{6587}\u{7cfb}\u{7edf}\u{6570}\u{636e}\u{5171}\u{4eab}\u{5ba1}\u{8ba1}".repeat(3);
    let rows = read_as("log", &utf16(&format!("\u{feff}{chinese},0,yes\n")), &mapping);
    assert!(rows[0].is_ok(), "{rows:?}");
}

/// A row must not be skipped because the value that `only` tests is garbled.
#[test]
fn bytes_that_the_named_encoding_does_not_have_make_a_row_unreadable() {
    let only = "encoding = \"gbk\"\nonly = { field = \"id\", equals = \"\u{4e2d}\" }";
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
    assert_eq!(first(csv, &named).unwrap_err(), RowFault::InvalidEncoding { encoding: "GBK" });
    let certain = named.replace("[record]", "encoding_is_certain = true\n[record]");
    first(csv, &certain).unwrap();
    let in_mapped = b"id,day,ok,note\n\xbc\xd7-\xbc,0,yes,\n";
    assert_eq!(first(in_mapped, &certain).unwrap_err(), RowFault::InvalidEncoding { encoding: "GBK" });
}

/// Any caller can send thirty names in UTF-8. That must not block the other rows of a GBK log.
#[test]
fn a_few_texts_in_another_encoding_do_not_block_other_rows() {
    let characters = ["\u{738b}", "\u{6797}", "\u{9ad8}", "\u{6c5f}", "\u{65b9}", "\u{91d1}"];
    let words = characters
        .iter()
        .flat_map(|first| characters.map(|last| format!("{first}{last}")))
        .collect::<Vec<_>>();
    let names = words.iter().flat_map(|first| words.iter().take(4).map(move |last| format!("{first}{last}")));
    let good: Vec<_> = names.map(|name| in_gbk(&name)).collect();
    let mapping = "encoding = \"gb18030\"";
    assert_eq!(records_of(&good, mapping), (144, vec![]));
    let sent = |encoding: &'static encoding_rs::Encoding| {
        words[..30].iter().map(|name| encoding.encode(name).0.into_owned()).collect::<Vec<_>>()
    };
    let utf8 = sent(encoding_rs::UTF_8);
    let (records, faults) = records_of(&[&utf8[..], &good].concat(), mapping);
    assert_eq!((records, faults.len()), (144, 30), "{faults:?}");
    // Also where there are fewer others.
    assert_eq!(records_of(&[&utf8[..], &good[..20]].concat(), mapping).0, 20);
    // Text that is valid in the log's encoding may be accepted, whatever its sender meant.
    let (records, faults) = records_of(&[&sent(encoding_rs::BIG5)[..], &good].concat(), mapping);
    assert!(records >= 144 && records + faults.len() == 174, "{faults:?}");
    // Bytes that are not text in any encoding are no evidence about the other rows.
    let noise = vec![b"a\xff".to_vec(); 9];
    assert_eq!(records_of(&[&noise[..], &good[..9]].concat(), mapping).0, 9);
    let jose = "Jos\u{e9}".as_bytes().to_vec();
    assert_eq!(records_of(&[&noise[..], &[jose]].concat(), "").0, 1);
    // Nor are a few bytes that are invalid in the log's encoding.
    let broken: Vec<_> = (0x81..0x85).map(|byte| vec![b'a', byte]).collect();
    for count in [9, 26, 144] {
        assert_eq!(records_of(&[&broken[..], &good[..count]].concat(), mapping).0, count, "{count}");
    }
}

/// Thirty names that one caller sends first must not outweigh many rows from fewer people.
#[test]
fn a_few_names_that_fill_most_of_a_log_decide_its_encoding() {
    use encoding_rs::{Encoding, GBK, SHIFT_JIS};
    let encode_names = |characters: [&str; 6], encoding: &'static Encoding| {
        let names = characters.iter().flat_map(|first| characters.map(|last| format!("{first}{last}")));
        names.map(|name| encoding.encode(&name).0.into_owned()).collect::<Vec<_>>()
    };
    let characters = ["\u{4f50}", "\u{85e4}", "\u{9234}", "\u{6728}", "\u{9ad8}", "\u{6a4b}"];
    let japanese = encode_names(characters, SHIFT_JIS);
    let chinese = encode_names(["\u{738b}", "\u{6797}", "\u{9ad8}", "\u{6c5f}", "\u{65b9}", "\u{91d1}"], GBK);
    let often = |names: &[Vec<u8>]| names[..25].iter().cycle().take(2_000).cloned().collect::<Vec<_>>();
    let (good, _) = records_of(&[&japanese[..30], &often(&chinese)].concat(), "encoding = \"gb18030\"");
    assert!(good >= 2_000, "{good}");
    let (good, _) = records_of(&[&japanese[..30], &often(&japanese)].concat(), "encoding = \"gb18030\"");
    assert_eq!(good, 0);
}

/// One caller's invalid byte must not block every name that has only these letters.
#[test]
fn a_few_invalid_bytes_do_not_block_arabic_names() {
    let names = ["\u{645}\u{62d}\u{645}\u{62f}", "\u{631}\u{634}\u{627}", "\u{644}\u{64a}\u{644}\u{649}"];
    let mut ids: Vec<Vec<u8>> = names.iter().cycle().take(300).map(|name| name.as_bytes().to_vec()).collect();
    ids.push(b"caf\xe9".to_vec());
    assert_eq!(records_of(&ids, ""), (300, vec![RowFault::NotUtf8]));
}

/// The GBK word for "system" is also valid UTF-8, and would permanently become two Greek letters.
#[test]
fn a_gbk_word_is_not_read_as_utf_8_in_a_short_file() {
    let csv = b"id,day,ok,note\n\xcf\xb5\xcd\xb3,0,yes,\xcd\xf5\n";
    assert_eq!(first(csv, CSV).unwrap_err(), RowFault::NotUtf8);
}
