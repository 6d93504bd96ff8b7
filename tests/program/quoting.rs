//! The words of suggested commands, for the shells of each platform.

use kdissect::support::escape::{posix_word, windows_word};

#[test]
fn a_posix_shell_gets_single_quotes() {
    assert_eq!(posix_word("dir/a-1.pcap").unwrap(), "dir/a-1.pcap");
    assert_eq!(posix_word("it's $(id)").unwrap(), r"'it'\''s $(id)'");
    assert_eq!(posix_word("").unwrap(), "''");
    assert_eq!((posix_word("a\nb"), posix_word("\x1b[2J")), (None, None));
}

#[test]
fn windows_gets_double_quotes_where_one_of_its_shells_needs_them() {
    for word in [r"C:\captures\a-1.pcap", r".\orders-0\", "--group=billing", "127.0.0.1:9092"] {
        assert_eq!(windows_word(word).unwrap(), word);
    }
    for word in [r"C:\My Files\a.pcap", "1,2", "@a", "a&b", "a|b", "a;b", "a^b", "(a)", "a > 'b'", "-oa.txt"]
    {
        assert_eq!(windows_word(word).unwrap(), format!("\"{word}\""));
    }
}

#[test]
fn a_word_that_a_shell_of_windows_would_change_is_not_suggested() {
    for word in ["", "%PATH%", "!PATH!", "$Default", "a`n", "a\"b", "a”b", r"a b\", "a\nb"] {
        assert_eq!(windows_word(word), None, "{word}");
    }
}
