//! Writes a CD image (ISO 9660) with a few small files in its root folder.
//!
//! The numbers of sections refer to [ECMA-119](https://ecma-international.org/publications-and-standards/standards/ecma-119/).
//! Names contain `-`, which the standard does not list. Linux accepts it, and shows the names in lower case.

use fmp_core::Secret;

const SECTOR: usize = 2048;

// The first 16 sectors are reserved for boot loaders.
const DESCRIPTOR: usize = 16;
const TERMINATOR: usize = 17;
const LITTLE_ENDIAN_PATHS: usize = 18;
const BIG_ENDIAN_PATHS: usize = 19;
const ROOT: usize = 20;

/// Empty sectors at the end, since Linux reads ahead and some drives report an error beyond the last sector.
const PADDING: usize = 32;

/// The flags of a directory record (9.1.6).
const FILE: u8 = 0;
const FOLDER: u8 = 2;

/// Returns the image with the label `label` and `files`, which are sorted by name. It is as secret as the files.
pub(super) fn image(label: &str, files: &[(&str, &[u8])]) -> Secret {
    let sectors_of = |content: &[u8]| content.len().div_ceil(SECTOR);
    let sectors = ROOT + 1 + files.iter().map(|(_, content)| sectors_of(content)).sum::<usize>() + PADDING;
    let mut image = vec![0; sectors * SECTOR];
    let mut put = |sector: usize, bytes: &[u8]| image[sector * SECTOR..][..bytes.len()].copy_from_slice(bytes);
    // A folder begins with records for itself and for its parent.
    let mut root = [record(&[0], ROOT, SECTOR, FOLDER), record(&[1], ROOT, SECTOR, FOLDER)].concat();
    let mut next = ROOT + 1;
    for (name, content) in files {
        root.extend(record(format!("{}.;1", name.to_uppercase()).as_bytes(), next, content.len(), FILE));
        put(next, content);
        next += sectors_of(content);
    }
    put(DESCRIPTOR, &descriptor(label, sectors));
    put(TERMINATOR, b"\xffCD001\x01");
    // Each path table has one entry, the root folder (9.4).
    put(LITTLE_ENDIAN_PATHS, &[&[1, 0][..], &number(ROOT).to_le_bytes(), &[1, 0, 0, 0]].concat());
    put(BIG_ENDIAN_PATHS, &[&[1, 0][..], &number(ROOT).to_be_bytes(), &[0, 1, 0, 0]].concat());
    put(ROOT, &root);
    Secret::new(image)
}

/// Returns the primary volume descriptor (8.4).
fn descriptor(label: &str, sectors: usize) -> Vec<u8> {
    let mut descriptor = vec![0; SECTOR];
    let mut put = |at: usize, bytes: &[u8]| descriptor[at..][..bytes.len()].copy_from_slice(bytes);
    put(0, b"\x01CD001\x01");
    put(8, format!("{:32}{label:32}", "").as_bytes());
    put(80, &both_orders(sectors));
    // The first of one volume, and the size of a sector.
    put(120, &[1, 0, 0, 1, 1, 0, 0, 1, 0, 8, 8, 0]);
    // The size of a path table, and the places of both.
    put(132, &both_orders(10));
    put(140, &number(LITTLE_ENDIAN_PATHS).to_le_bytes());
    put(148, &number(BIG_ENDIAN_PATHS).to_be_bytes());
    put(156, &record(&[0], ROOT, SECTOR, FOLDER));
    // No publisher and no other names, four unspecified dates, and the version of the structure.
    put(190, &[b' '; 623]);
    put(813, &b"0000000000000000\0".repeat(4));
    put(881, &[1]);
    descriptor
}

/// Returns a directory record without a date (9.1).
fn record(name: &[u8], sector: usize, bytes: usize, flags: u8) -> Vec<u8> {
    let short = |length: usize| u8::try_from(length).expect("FMP's own file names are short");
    let length = (33 + name.len()).next_multiple_of(2);
    let middle = [flags, 0, 0, 1, 0, 0, 1, short(name.len())];
    let mut record =
        [&[short(length), 0][..], &both_orders(sector), &both_orders(bytes), &[0; 7], &middle, name].concat();
    record.resize(length, 0);
    record
}

fn both_orders(value: usize) -> Vec<u8> {
    [number(value).to_le_bytes(), number(value).to_be_bytes()].concat()
}

fn number(value: usize) -> u32 {
    u32::try_from(value).expect("a seed is much smaller than 4 GB")
}

/// Returns the content of the file `name` in an image of [`image`].
#[cfg(test)]
pub(super) fn read<'i>(image: &'i [u8], name: &str) -> Option<&'i [u8]> {
    let wanted = format!("{}.;1", name.to_uppercase());
    let mut records = image.get(ROOT * SECTOR..(ROOT + 1) * SECTOR)?;
    loop {
        let (record, rest) = records.split_at_checked(usize::from(*records.first()?))?;
        let number_at = |at: usize| usize::try_from(u32::from_le_bytes(*record.get(at..)?.first_chunk()?)).ok();
        if record.get(33..)?.starts_with(wanted.as_bytes()) {
            return image.get(number_at(2)? * SECTOR..)?.get(..number_at(10)?);
        }
        records = rest;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_several_sectors_do_not_overlap() {
        let long = vec![b'x'; 2 * SECTOR + 1];
        let image = image("CIDATA", &[("long", &long), ("user-data", b"short")]);
        assert_eq!(read(image.expose(), "long"), Some(&long[..]));
        assert_eq!(read(image.expose(), "user-data"), Some(&b"short"[..]));
        assert_eq!(read(image.expose(), "other"), None);
    }

    #[test]
    fn the_label_is_where_blkid_reads_it() {
        let image = image("CIDATA", &[]);
        assert_eq!(&image.expose()[32_769..32_774], b"CD001");
        assert_eq!(&image.expose()[32_808..32_815], b"CIDATA ");
    }
}
