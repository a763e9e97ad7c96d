"""tantivy and Qdrant's engine, in this process and on one thread."""

import tempfile
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path
from typing import Any

import qdrant_edge as qdrant
import tantivy

Search = Callable[[], Any]


class Tantivy:
    """One segment with positions, and nothing stored. For English its analyser is `en_stem`."""

    def __init__(
        self,
        folder: Path,
        language: str,
        rows: list[str],
        facets: dict[str, list[Any]] | None = None,
    ) -> None:
        steps = tantivy.TextAnalyzerBuilder(tantivy.Tokenizer.simple())
        stems = [] if language == "none" else [tantivy.Filter.stemmer(language)]
        for step in [
            tantivy.Filter.remove_long(40),
            tantivy.Filter.lowercase(),
            *stems,
        ]:
            steps = steps.filter(step)
        self.analyser, home = steps.build(), Path(tempfile.mkdtemp(dir=folder))
        builder, facets = (
            tantivy.SchemaBuilder().add_text_field("text", tokenizer_name="it"),
            facets or {},
        )
        for name, values in facets.items():
            if isinstance(values[0], str):
                builder.add_text_field(name, fast=True, tokenizer_name="raw")
            else:
                builder.add_integer_field(name, fast=True)
        self.schema, self.facets = builder.build(), list(facets)
        index = tantivy.Index(self.schema, str(home))
        index.register_tokenizer("it", self.analyser)
        # Python's own thread only makes the documents, so its time does not count.
        start, writer = (
            time.process_time() - time.thread_time(),
            index.writer(2 << 30, 1),
        )
        for at, row in enumerate(rows):
            own = {name: of[at] for name, of in facets.items()}
            writer.add_document(tantivy.Document(text=row, **own))
        writer.commit()
        writer.wait_merging_threads()
        self.build_s = time.process_time() - time.thread_time() - start
        self.bytes = sum(file.stat().st_size for file in home.iterdir())
        index.reload()
        self.searcher = index.searcher()
        assert self.searcher.num_segments == 1

    def search(self, text: str, form: str, k: int) -> Search:
        words, kinds = self.analyser.analyze(text), tantivy.Query
        need = tantivy.Occur.Should if form == "any" else tantivy.Occur.Must
        query = kinds.boolean_query(
            [
                (need, kinds.term_query(self.schema, "text", word, "freq"))
                for word in words
            ]
        )
        if form == "phrase" and len(words) > 1:
            query = kinds.phrase_query(self.schema, "text", words)
        return partial(self.searcher.search, query, k, count=False)

    def counts(self, text: str, form: str) -> Search:
        """The facets alone, without hits. Their sums give the total."""
        terms = {name: {"terms": {"field": name, "size": 10}} for name in self.facets}
        search: Any = self.search(text, form, 10)
        return partial(self.searcher.aggregate, search.args[0], terms)


def each_vector(matrix: Any) -> Iterable[tuple[list[int], list[float]]]:
    for row in range(matrix.shape[0]):
        part = slice(*matrix.indptr[row : row + 2])
        yield matrix.indices[part].tolist(), matrix.data[part].tolist()


def in_qdrant(folder: Path, rows: Any) -> Callable[[Any, int], Search]:
    config = qdrant.EdgeConfig(
        sparse_vectors={"v": qdrant.EdgeSparseVectorParams(on_disk=False)},
        optimizers=qdrant.EdgeOptimizersConfig(
            default_segment_number=1, indexing_threshold=1
        ),
        max_search_threads=1,
    )
    shard = qdrant.EdgeShard.create(tempfile.mkdtemp(dir=folder), config)
    for first in range(0, rows.shape[0], 5_000):
        some = enumerate(each_vector(rows[first : first + 5_000]), first)
        points = [
            qdrant.Point(row, {"v": qdrant.SparseVector(*vector)})
            for row, vector in some
        ]
        shard.update(qdrant.UpdateOperation.upsert_points(points))
    while shard.optimize():
        pass

    def search(vector: Any, k: int) -> Search:
        nearest = qdrant.Query.Nearest(qdrant.SparseVector(*vector), using="v")
        return partial(shard.search, qdrant.SearchRequest(nearest, k))

    return search


def seconds(searches: list[Search]) -> float:
    start = time.process_time()
    for search in searches:
        search()
    return time.process_time() - start
