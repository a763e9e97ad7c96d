//! Checks that the peak throughput kernels, the baseline for the others, do the work they claim.

use crate::data::rng;
use crate::run::{address, address_mut, launch};
use rand::RngExt as _;
use vicinal_gpu::{BLOCK_THREADS, Element, MultiplyArgs, ReadArgs, ceiling_multiply, ceiling_read};
use vicinal_kernels::facts;

#[test]
fn every_word_is_read_once() {
    let mut rng = rng(1);
    for count in [1, 255, 2_048, 40_003] {
        let words: Vec<u128> = (0..count).map(|_| rng.random()).collect();
        let shape = ceiling_read(&facts(), Element::F32);
        let mut out = vec![u32::MAX; (shape.grid.0 * BLOCK_THREADS) as usize];
        let args = ReadArgs { quads: address(&words), out: address_mut(&mut out), count };
        // SAFETY: there are `count` pieces and a word for each thread.
        unsafe { launch(&shape, 1, &args) };
        let all = words.iter().fold(0, |all, word| all ^ word);
        let all = (0..4).fold(0, |sum, at| sum ^ (all >> (32 * at)) as u32);
        assert_eq!(out.iter().fold(0, |sum, word| sum ^ word), all, "{count}");
    }
}

#[test]
fn products_are_made_as_often_as_asked_for() {
    // Every element is 0.5 or 3. A column is 32 bytes of them.
    let half = |bits: u32| bits << 16 | bits;
    for (element, operand, rounds, expected) in [
        (Element::F32, 0.5f32.to_bits(), 3, (3.0f32 * 32.0 * 8.0 * 0.25).to_bits()),
        (Element::F16, half(0x3800), 2, (2.0f32 * 32.0 * 16.0 * 0.25).to_bits()),
        (Element::Bf16, half(0x3f00), 2, (2.0f32 * 32.0 * 16.0 * 0.25).to_bits()),
        (Element::I8, 0x0303_0303, 1, 32 * 32 * 9),
        (Element::U8, 0x0303_0303, 2, 2 * 32 * 32 * 9),
    ] {
        let shape = ceiling_multiply(&facts(), element);
        let mut out = vec![0u32; (shape.grid.0 * BLOCK_THREADS) as usize];
        let word = [operand];
        let (operand, out_at) = (address(&word), address_mut(&mut out));
        let args = MultiplyArgs { operand, out: out_at, rounds, padding: 0 };
        // SAFETY: there is a word of elements and one for each thread.
        unsafe { launch(&shape, 2, &args) };
        assert!(out.iter().all(|sum| *sum == expected), "{element:?}: {} {expected}", out[0]);
    }
}
