//! Vectors as bytes and base64, and the binary formats of models.

use crate::four::{BY_ID, BY_WORD, IDS, NUMBERED, WORDS, check, lists, table, vectors, with};
use crate::outcome::{Outcome, file, read_with, refused, text};
use arrow_array::builder::{ListBuilder, StringBuilder};
use arrow_array::{ArrayRef, BinaryArray, RecordBatch, UInt64Array};
use arrow_ipc::MetadataVersion;
use arrow_ipc::writer::{IpcWriteOptions, StreamWriter};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use half::{bf16, f16};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::io::{Cursor, Write as _};
use std::sync::Arc;
use vicinal_client::proto;
use vicinal_files::{
    Arrangement, Choices, FileError, IdSource, Layout, NumberType, Purpose, ReadOptions, Source,
};
use vicinal_types::ElementType;

const FLOATS: [NumberType; 4] =
    [NumberType::F32, NumberType::F16, NumberType::Bf16, NumberType::F64];

fn packed(vector: &[f32], number: NumberType) -> Vec<u8> {
    let one = |x: &f32| match &*number.to_string() {
        "f16" => f16::from_f32(*x).to_le_bytes().to_vec(),
        "bf16" => bf16::from_f32(*x).to_le_bytes().to_vec(),
        "f64" => f64::from(*x).to_le_bytes().to_vec(),
        _ => x.to_le_bytes().to_vec(),
    };
    vector.iter().flat_map(one).collect()
}

fn blobs(vectors: &[Vec<f32>], number: NumberType) -> Vec<u8> {
    let blobs = BinaryArray::from_iter_values(vectors.iter().map(|it| packed(it, number)));
    table(vec![("embedding", Arc::new(blobs))])
}

fn base64(number: NumberType) -> Vec<u8> {
    let row = |(vector, id): (&Vec<f32>, i64)| {
        let (text, hash) = (STANDARD.encode(packed(vector, number)), format!("{id:032x}"));
        format!("{{\"id\": {id}, \"vector_id\": \"{hash}\", \"embedding\": \"{text}\"}}\n")
    };
    vectors().iter().zip(IDS).map(row).collect::<String>().into()
}

fn choosing(bytes: &[u8], choices: &Choices) -> Result<Outcome, FileError> {
    read_with(file(bytes).path(), ReadOptions::default(), choices)
}

#[test]
fn bytes_of_another_type_than_f32_are_refused_until_it_is_named() {
    for number in FLOATS {
        for bytes in [blobs(&vectors(), number), base64(number)] {
            if number == NumberType::F32 {
                check(text(&bytes), BY_ID).says("20 little-endian f32 numbers; --bytes");
            } else {
                refused(&bytes, &format!("look like {number}, not like f32"));
            }
            let stated = Choices { packed: Some(number), ..Choices::default() };
            check(choosing(&bytes, &stated).unwrap(), BY_ID);
        }
    }
    let half = Choices { element: Some(ElementType::F16), ..Choices::default() };
    for number in [NumberType::F16, NumberType::F32] {
        check(choosing(&blobs(&vectors(), number), &half).unwrap(), BY_ID);
    }
}

#[test]
fn the_type_of_bytes_is_told_at_every_scale() {
    for seed in 0..200 {
        let mut random = SmallRng::seed_from_u64(seed);
        let (scale, dim) = (10_f32.powi(random.random_range(-2..3)), random.random_range(16..200));
        let mut one = || scale * (0..4).map(|_| random.random_range(-1.0..1.0_f32)).sum::<f32>();
        let vectors: Vec<Vec<_>> = (0..4).map(|_| (0..dim).map(|_| one()).collect()).collect();
        assert_eq!(
            text(blobs(&vectors, NumberType::F32)).numbers(),
            vectors.concat(),
            "seed {seed}"
        );
        for number in &FLOATS[1..] {
            refused(blobs(&vectors, *number), &format!("--bytes {number}"));
        }
    }
    let probabilities: Vec<Vec<_>> =
        (0..4).map(|row| (0..50).map(|at| 0.37_f32.powi(at + row)).collect()).collect();
    assert_eq!(text(blobs(&probabilities, NumberType::F32)).numbers(), probabilities.concat());
}

#[test]
fn the_dimension_of_a_collection_confirms_the_type_of_bytes() {
    let lay_out = |number, dim| {
        let column = proto::VectorColumn {
            name: "embedding".to_owned(),
            dimension: dim,
            element: proto::ElementType::F32.into(),
            metric: proto::Metric::L2.into(),
            ..Default::default()
        };
        let spec = proto::CollectionSpec { vectors: vec![column], ..Default::default() };
        let file = file(blobs(&vectors(), number));
        let mut source = Source::open(&[file.path().into()], ReadOptions::default()).unwrap();
        source.survey().unwrap();
        let purpose = Purpose::Insert(&spec, &[], &[]);
        let layout = Layout::new(&mut source, IdSource::Numbers(0), &Choices::default(), purpose);
        layout.map_or_else(|error| error.to_string(), |layout| layout.notes.concat())
    };
    for number in FLOATS {
        assert!(lay_out(number, 20).contains(&format!("20 little-endian {number}")), "{number}");
    }
    assert!(lay_out(NumberType::F16, 10).contains("--bytes f16"));
}

#[test]
fn bytes_that_are_no_floats_are_refused() {
    let mut random = SmallRng::seed_from_u64(1);
    let noise = (0..4).map(|_| (0..256).map(|_| random.random()).collect::<Vec<u8>>());
    refused(
        table(vec![("embedding", Arc::new(BinaryArray::from_iter_values(noise)))]),
        "--bytes i8",
    );
    let saved = vectors().into_iter().map(|vector| npy(&[20], &vector));
    refused(table(vec![("embedding", Arc::new(BinaryArray::from_iter_values(saved)))]), "np.save");
}

#[test]
fn columns_take_the_type_that_holds_all_their_values() {
    let mut tags = ListBuilder::new(StringBuilder::new());
    tags.extend([Some(vec![Some("a"), None]), Some(vec![Some("b")]), Some(vec![]), None]);
    let hashes = UInt64Array::from(vec![1, (1 << 63) + 102, 3, 4]);
    let gaps = lists(&[vec![f32::NAN], vec![1.0, 2.0], vec![], vec![]]);
    let outcome = text(table(vec![
        ("embedding", lists(&vectors())),
        ("hash", Arc::new(hashes)),
        ("tags", Arc::new(tags.finish())),
        ("gaps", gaps),
    ]));
    let outcome = check(outcome, BY_ID);
    assert_eq!(outcome.column("hash"), "string: 1|9223372036854775910|3|4");
    assert_eq!(outcome.column("tags"), r#"json: ["a",null]|["b"]|[]|null"#);
    assert_eq!(outcome.column("gaps"), "json: [null]|[1.0,2.0]|[]|[]");
    outcome.says("`hash` becomes string, as some of its numbers are beyond int64");
}

fn npy(shape: &[usize], numbers: &[f32]) -> Vec<u8> {
    let shape: String = shape.iter().map(|size| format!("{size},")).collect();
    let header = format!("{{'descr': '<f4', 'fortran_order': False, 'shape': ({shape}), }}");
    let start = [&b"\x93NUMPY\x01\x00\x76\x00"[..], format!("{header:117}\n").as_bytes()].concat();
    [start, packed(numbers, NumberType::F32)].concat()
}

fn npz(names: [&str; 4], shape: &[usize]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, vector) in names.iter().zip(vectors()) {
        archive
            .start_file(format!("{name}.npy"), zip::write::SimpleFileOptions::default())
            .expect("an archive is written");
        archive.write_all(&npy(shape, &vector)).expect("an archive is written");
    }
    archive.finish().expect("an archive is written").into_inner()
}

fn safetensors(arrays: &[(&str, &str, &[usize], Vec<u8>)]) -> Vec<u8> {
    let (mut header, mut data) =
        (serde_json::json!({ "__metadata__": { "format": "pt" } }), Vec::new());
    for (name, dtype, shape, bytes) in arrays {
        let offsets = [data.len(), data.len() + bytes.len()];
        header[name] =
            serde_json::json!({ "dtype": dtype, "shape": shape, "data_offsets": offsets });
        data.extend_from_slice(bytes);
    }
    let header = header.to_string();
    [&(header.len() as u64).to_le_bytes(), header.as_bytes(), &data].concat()
}

#[test]
fn an_array_for_each_id_is_refused_with_the_way_to_stack_them() {
    for names in [WORDS, ["arr_0", "arr_1", "arr_2", "arr_3"], ["doc1", "doc2", "doc3", "doc4"]] {
        refused(npz(names, &[20]), "vectors=np.stack(");
        refused(npz(names, &[1, 20]), "vectors=np.stack(");
    }
    let one = |row: usize| (WORDS[row], "F32", &[20][..], packed(&vectors()[row], NumberType::F32));
    refused(safetensors(&[one(0), one(1)]), "vectors=np.stack(");
    assert_eq!(text(npz(["dim_0", "dim_1", "dim_2", "dim_3"], &[20])).rows.len(), 20);
    let columns = ReadOptions { arrangement: Some(Arrangement::Columns), ..ReadOptions::default() };
    assert_eq!(with(npz(["a1", "a2", "a3", "a4"], &[20]), columns).unwrap().rows.len(), 20);
}

#[cfg(feature = "hdf5")]
#[test]
fn hdf5_with_a_data_set_for_each_id_or_without_data_is_refused() {
    let mut keyed = hdf5_pure::FileBuilder::new();
    for (word, vector) in WORDS.iter().zip(vectors()) {
        keyed.create_dataset(word).with_f32_data(&vector);
    }
    refused(keyed.finish().unwrap(), "vectors=np.stack(");
    let mut written = hdf5_pure::FileBuilder::new();
    written
        .create_dataset("train")
        .with_f32_data(&[0.5; 777 * 4])
        .with_shape(&[777, 4])
        .with_maxshape(&[hdf5_pure::MaxExtent::Unlimited, hdf5_pure::MaxExtent::Fixed(4)])
        .with_chunks(&[259, 4]);
    let mut bytes = written.finish().unwrap();
    // The writer cannot leave chunks out, so the shape in the data set's header grows afterwards.
    let shape = [777_u64, 4].map(u64::to_le_bytes).concat();
    let at = bytes.windows(16).position(|it| it == shape).unwrap();
    let start = bytes[..at].windows(4).rposition(|it| it == b"OHDR").unwrap();
    let end = (at..).find(|end| bytes[*end..][..4] == lookup3(&bytes[start..*end])).unwrap();
    bytes[at..][..8].copy_from_slice(&259_000_000_000_u64.to_le_bytes());
    let checksum = lookup3(&bytes[start..end]);
    bytes[end..][..4].copy_from_slice(&checksum);
    refused(bytes, "only 3 of its");
}

/// The checksum of HDF5's headers, which is Bob Jenkins' lookup3.
#[cfg(feature = "hdf5")]
fn lookup3(bytes: &[u8]) -> [u8; 4] {
    let mut state = [0xdead_beef_u32.wrapping_add(bytes.len().try_into().expect("a header")); 3];
    for (number, block) in bytes.chunks(12).enumerate() {
        for (at, byte) in block.iter().enumerate() {
            state[at / 4] = state[at / 4].wrapping_add(u32::from(*byte) << (at % 4 * 8));
        }
        if (number + 1) * 12 < bytes.len() {
            for (step, turn) in [4, 6, 8, 16, 19, 4].into_iter().enumerate() {
                let [own, next, last] = [0, 1, 2].map(|it| (step + it) % 3);
                state[own] = state[own].wrapping_sub(state[last]) ^ state[last].rotate_left(turn);
                state[last] = state[last].wrapping_add(state[next]);
            }
        }
    }
    for (step, turn) in [14, 11, 25, 16, 4, 14, 24].into_iter().enumerate() {
        let (own, other) = ((step + 2) % 3, state[(step + 1) % 3]);
        state[own] = (state[own] ^ other).wrapping_sub(other.rotate_left(turn));
    }
    state[2].to_le_bytes()
}

#[test]
fn safetensors_has_vectors_and_ids() {
    let ids: Vec<_> = IDS.iter().flat_map(|id| id.to_le_bytes()).collect();
    for number in FLOATS {
        let (dtype, bytes) =
            (number.to_string().to_uppercase(), packed(&vectors().concat(), number));
        let embeddings = ("embeddings", &*dtype, &[4, 20][..], bytes);
        check(text(safetensors(std::slice::from_ref(&embeddings))), NUMBERED);
        let both = safetensors(&[("ids", "I64", &[4], ids.clone()), embeddings]);
        check(text(&both), BY_ID);
        refused(&both[..both.len() - 1], "is the file whole?");
    }
    refused(safetensors(&[("w", "F8_E4M3", &[2, 2], vec![0; 4])]), "save it as float32");
    refused(safetensors(&[("w", "F32", &[1 << 40, 2], vec![0; 8])]), "do not fit its shape");
}

#[test]
fn binary_word2vec_is_read_with_and_without_line_breaks() {
    for end in ["", "\n"] {
        let mut bytes = b"4 20\n".to_vec();
        for (word, vector) in WORDS.iter().zip(vectors()) {
            bytes.extend(
                [word.as_bytes(), b" ", &packed(&vector, NumberType::F32), end.as_bytes()].concat(),
            );
        }
        check(text(&bytes), BY_WORD);
        check(text(zstd::encode_all(&bytes[..], 1).unwrap()), BY_WORD);
        refused(&bytes[..bytes.len() - 9], "is the file whole?");
        refused([b"3", &bytes[1..]].concat(), "says 3 rows, but more follow");
        refused([b"5", &bytes[1..]].concat(), "says 5 rows, but fewer follow");
    }
}

#[test]
fn an_arrow_stream_without_its_mark_is_read() {
    let batch = RecordBatch::try_from_iter([("embedding", lists(&vectors()) as ArrayRef)]).unwrap();
    let options = IpcWriteOptions::try_new(8, true, MetadataVersion::V4).unwrap();
    let mut writer =
        StreamWriter::try_new_with_options(Vec::new(), &batch.schema(), options).unwrap();
    writer.write(&batch).unwrap();
    check(text(writer.into_inner().unwrap()), NUMBERED);
}
