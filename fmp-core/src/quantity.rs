//! [Quantities](https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/) of Kubernetes, such as `0.1`,
//! `100m` and `1Ki`.

use crate::tree::Tree;

/// The suffixes for the powers of 1000, beginning with 10⁻⁹.
const DECIMAL_SUFFIXES: [&str; 10] = ["n", "u", "m", "", "k", "M", "G", "T", "P", "E"];

/// The suffixes for the powers of 1024, beginning with 1024.
const BINARY_SUFFIXES: [&str; 6] = ["Ki", "Mi", "Gi", "Ti", "Pi", "Ei"];

/// An amount. Different spellings of one amount are equal.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Quantity {
    billionths: i128,
}

impl Quantity {
    /// Reads a quantity. `None` for any other text, and for amounts that are no whole number of billionths.
    pub fn parse(text: &str) -> Option<Self> {
        let suffix = text.trim_start_matches(['+', '-']).trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
        let number = text.strip_suffix(suffix)?;
        let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
        let (factor, exponent) = scale(suffix)?;
        let digits = format!("{whole}{fraction}").parse::<i128>().ok()?.checked_mul(factor)?;
        let exponent = (i32::from(exponent) + 9).checked_sub(i32::try_from(fraction.len()).ok()?)?;
        let power = 10_i128.checked_pow(exponent.unsigned_abs())?;
        let billionths =
            if exponent < 0 { (digits % power == 0).then(|| digits / power) } else { digits.checked_mul(power) }?;
        Some(Self { billionths })
    }

    /// The quantity that a number or a text stands for.
    pub fn of(value: &Tree) -> Option<Self> {
        match value {
            Tree::Whole(_) | Tree::Fraction(_) => Self::parse(&value.line()),
            Tree::Text(text) => Self::parse(text),
            Tree::Null | Tree::Bool(_) | Tree::List(_) | Tree::Map(_) => None,
        }
    }

    /// The amount in bytes, processors or pieces.
    #[expect(clippy::cast_precision_loss, reason = "callers allow for rounding errors")]
    pub(crate) fn to_f64(self) -> f64 {
        self.billionths as f64 / 1e9
    }
}

/// The factor and the power of ten that a suffix stands for.
fn scale(suffix: &str) -> Option<(i128, i16)> {
    let decimal = (-3..).zip(DECIMAL_SUFFIXES).find(|(_, own)| *own == suffix).map(|(power, _)| (1, 3 * power));
    let binary = (1..).zip(BINARY_SUFFIXES).find(|(_, own)| *own == suffix).map(|(power, _)| (1024_i128.pow(power), 0));
    decimal.or(binary).or_else(|| Some((1, suffix.strip_prefix(['e', 'E'])?.parse().ok()?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_amount_are_equal() {
        let read = |text| Quantity::parse(text).unwrap();
        for (one, other) in [("0.1", "100m"), ("1024Mi", "1Gi"), ("+2.", "2"), ("129e6", "129M"), ("1E18", "1E")] {
            assert_eq!(read(one), read(other), "{one}");
        }
        assert!(read("1G") < read("1Gi") && read("-1") < read("1n"));
        assert_eq!(Quantity::of(&Tree::Fraction(0.5)), Some(read("500m")));
    }

    #[test]
    fn other_texts_are_no_quantities() {
        for text in ["", "Gi", "1e", "1GB", "1 Gi", "1.2.3", ".-1", "--1", "1e3Ki", "1e999", "inf"] {
            assert_eq!(Quantity::parse(text), None, "{text}");
        }
    }
}
