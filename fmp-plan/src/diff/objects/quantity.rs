//! Compares quantities of Kubernetes, such as `0.1`, `100m` and `1Ki`.
//!
//! The API rewrites quantities, so two different texts can mean the same amount
//! ([rules of the API](https://kubernetes.io/docs/reference/kubernetes-api/common-definitions/quantity/)).

use fmp_core::tree::Tree;

/// The suffixes of quantities, each with its power of 10 or of 1024.
const DECIMAL_SUFFIXES: [(&str, i32); 10] =
    [("n", -9), ("u", -6), ("m", -3), ("", 0), ("k", 3), ("M", 6), ("G", 9), ("T", 12), ("P", 15), ("E", 18)];
const BINARY_SUFFIXES: [(&str, u32); 6] = [("Ki", 1), ("Mi", 2), ("Gi", 3), ("Ti", 4), ("Pi", 5), ("Ei", 6)];

/// Returns whether two values are the same amount, even if they are written differently.
pub(super) fn same(one: &Tree, other: &Tree) -> bool {
    matches!((amount_in_billionths(one), amount_in_billionths(other)), (Some(one), Some(other)) if one == other)
}

/// The amount in billionths. The API knows no smaller fraction.
fn amount_in_billionths(value: &Tree) -> Option<i128> {
    match value {
        Tree::Whole(number) => parse_decimal(&number.to_string(), 0),
        Tree::Fraction(number) => parse_decimal(&number.to_string(), 0),
        Tree::Text(text) => {
            let digits = text.find(|c: char| !(c.is_ascii_digit() || ".+-".contains(c))).unwrap_or(text.len());
            let (number, suffix) = text.split_at(digits);
            if let Some((_, power)) = DECIMAL_SUFFIXES.iter().find(|(name, _)| *name == suffix) {
                return parse_decimal(number, *power);
            }
            let (_, power) = BINARY_SUFFIXES.iter().find(|(name, _)| *name == suffix)?;
            parse_decimal(number, 0)?.checked_mul(1024_i128.pow(*power))
        }
        Tree::Null | Tree::Bool(_) | Tree::List(_) | Tree::Map(_) => None,
    }
}

/// Parses a number such as `1.5`, multiplies it by 10 to the power of `power`, and returns the amount in billionths.
fn parse_decimal(text: &str, power: i32) -> Option<i128> {
    let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
    let digits: i128 = format!("{whole}{fraction}").parse().ok()?;
    let exponent = power + 9 - i32::try_from(fraction.len()).ok()?;
    if let Ok(exponent) = u32::try_from(exponent) {
        return digits.checked_mul(10_i128.checked_pow(exponent)?);
    }
    let divisor = 10_i128.checked_pow(exponent.unsigned_abs())?;
    (digits % divisor == 0).then(|| digits / divisor)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(text: &str) -> Tree {
        Tree::Text(text.to_owned())
    }

    #[test]
    fn equal_amounts_in_different_notations_are_equal() {
        for (one, other) in [("0.1", "100m"), ("1024Mi", "1Gi"), ("2000m", "2"), ("1e", "1e")] {
            let expected = one != "1e";
            assert_eq!(same(&text(one), &text(other)), expected, "{one} {other}");
        }
        assert!(same(&Tree::Whole(1), &text("1")) && same(&Tree::Fraction(0.5), &text("500m")));
    }

    #[test]
    fn different_amounts_and_different_texts_differ() {
        assert!(
            !same(&text("1Gi"), &text("1G")) && !same(&text("a"), &text("b")) && !same(&Tree::Null, &Tree::Whole(0))
        );
    }
}
