//! Builds postings of a file's lines, and answers the lines of other files on one thread.
//! `benches/postings.sh` runs it beside other libraries.
//!
//! Its arguments are a language or `sparse`, and the file of rows. A sparse vector is a line of
//! `index:value`. It prints a line of JSON for the build, and one for each line of standard input:
//! `any|all|phrase K PASSING_PERCENT FILE`.

#![expect(clippy::print_stdout, reason = "the figures of a run")]

use rustix::time::{ClockId, clock_gettime};
use std::error::Error;
use vicinal_postings::{
    Bm25, Found, Postings, Search, SparseBuilder, SparseVector, TextBuilder, TextQuery,
};
use vicinal_text::{Analyser, Query};
use vicinal_types::{Bitmap, Cancel};

type Outcome<T> = Result<T, Box<dyn Error>>;

fn cpu_seconds() -> f64 {
    let time = clock_gettime(ClockId::ThreadCPUTime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

fn timed<T>(work: impl FnOnce() -> Outcome<T>) -> Outcome<(T, f64)> {
    let start = cpu_seconds();
    Ok((work()?, cpu_seconds() - start))
}

fn vector(line: &str) -> Outcome<SparseVector> {
    let pair = |text: &str| {
        let (index, value) = text.split_once(':').ok_or("write index:value")?;
        Ok((index.parse()?, value.parse()?))
    };
    Ok(SparseVector::new(line.split_whitespace().map(pair).collect::<Outcome<_>>()?)?)
}

fn build(analyser: Option<Analyser>, rows: &str) -> Outcome<Postings> {
    if let Some(analyser) = analyser {
        let mut builder = TextBuilder::new(analyser);
        rows.lines().for_each(|row| builder.push([(row, 1)]));
        return Ok(builder.finish(&Cancel::never())?);
    }
    let mut builder = SparseBuilder::default();
    for row in rows.lines() {
        builder.push(&vector(row)?);
    }
    Ok(builder.finish(&Cancel::never())?)
}

/// Its time has the statistics in it, and not the parsing.
fn answer(
    (postings, analyser): (&Postings, Option<Analyser>),
    [form, line]: [&str; 2],
    search: &Search<'_>,
) -> Outcome<(Found, f64)> {
    let Some(analyser) = analyser else {
        let vector = vector(line)?;
        return timed(|| Ok(postings.search_sparse(&vector, search)?));
    };
    let (query, words_min) = match form {
        "any" => (&Query::plain(analyser, line)?, 1),
        "all" => (&Query::plain(analyser, line)?, usize::MAX),
        "phrase" => (&Query::phrase(analyser, line, 0)?, 1),
        _ => return Err("the forms are any, all and phrase".into()),
    };
    timed(|| {
        let (statistics, bm25) = (&postings.statistics(query, None), Bm25::default());
        Ok(postings.search_text(&TextQuery { query, statistics, bm25, words_min }, search)?)
    })
}

/// So many of a hundred rows, strewn over all.
fn strewn(row_count: u32, percent: u32) -> Bitmap {
    let mut set = Bitmap::new(row_count as usize);
    for row in (0..row_count).filter(|row| row.wrapping_mul(0x9e37_79b9) < u32::MAX / 100 * percent)
    {
        set.insert(row);
    }
    set
}

fn main() -> Outcome<()> {
    let [_, language, file] = &Vec::from_iter(std::env::args())[..] else {
        return Err("name a language or `sparse`, and a file of rows".into());
    };
    let language = (language != "sparse").then(|| language.parse()).transpose()?;
    let analyser = language.map(|language| Analyser { language, ..Analyser::default() });
    let (built, build_s) = timed(|| build(analyser, &std::fs::read_to_string(file)?))?;
    let (postings, open_s) = timed(|| Ok(Postings::open(built.sections().clone())?))?;
    let (bytes, never) = (postings.sections().bytes(), Cancel::never());
    println!(r#"{{"build_s": {build_s}, "open_s": {open_s}, "bytes": {bytes}}}"#);
    for order in std::io::stdin().lines() {
        let order = order?;
        let [form, k, percent, file] = Vec::from_iter(order.splitn(4, ' '))[..] else {
            return Err("write FORM K PASSING_PERCENT FILE".into());
        };
        let percent = percent.parse()?;
        let passing = (percent < 100).then(|| strewn(postings.row_count(), percent));
        let search = Search { passing: passing.as_ref(), ..Search::top(k.parse()?, &never) };
        let (mut seconds, mut rows, mut scores) = (0.0, Vec::new(), Vec::new());
        for line in std::fs::read_to_string(file)?.lines() {
            let (found, took) = answer((&postings, analyser), [form, line], &search)?;
            seconds += took;
            rows.push(Vec::from_iter(found.hits.iter().map(|hit| hit.row)));
            scores.push(Vec::from_iter(found.hits.iter().map(|hit| hit.score)));
        }
        println!(r#"{{"seconds": {seconds}, "rows": {rows:?}, "scores": {scores:?}}}"#);
    }
    Ok(())
}
