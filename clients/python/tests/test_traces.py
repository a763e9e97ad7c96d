"""The server's traces, decoded by the official messages of OTLP."""

import queue
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
import pytest
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2 as service
from opentelemetry.proto.collector.trace.v1 import trace_service_pb2_grpc as service_grpc
from opentelemetry.proto.trace.v1.trace_pb2 import Span, Status

import vicinal


class Collector(service_grpc.TraceServiceServicer):
    def __init__(self) -> None:
        self.batches: queue.Queue[tuple[dict[str, str], Any]] = queue.Queue()

    def Export(self, request: Any, context: Any) -> Any:
        self.batches.put((dict(context.invocation_metadata()), request))
        return service.ExportTraceServiceResponse()


def test_a_collector_reads_every_field_of_a_gzipped_trace(tmp_path: Path) -> None:
    collector, server = Collector(), grpc.server(ThreadPoolExecutor(1))
    add: Any = service_grpc.add_TraceServiceServicer_to_server
    add(collector, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    (tmp_path / "headers").write_text("X-Key: sesame\n")
    settings: dict[str, Any] = {
        "search.profile_machine": False,
        "traces.endpoint": f"http://127.0.0.1:{port}",
        "traces.share": 1.0,
        "traces.headers_file": str(tmp_path / "headers"),
    }
    spans: list[Span] = []
    try:
        with vicinal.local(settings=settings) as db:
            points = db.create("points", vector=vicinal.Vector(2, "l2"))
            points.insert({"id": [1], "vector": [[0.0, 1.0]]})
            points.search([0.0, 0.0], k=1)
            with pytest.raises(vicinal.Error):
                db.drop("missing/name")
            while not any(span.name == "Collections.DropCollection" for span in spans):
                headers, batch = collector.batches.get(timeout=30)
                size = batch.ByteSize()
                batch.DiscardUnknownFields()
                assert (headers["x-key"], batch.ByteSize()) == ("sesame", size)
                spans += batch.resource_spans[0].scope_spans[0].spans
    finally:
        server.stop(None)

    assert batch.resource_spans[0].resource.attributes[0].value.string_value == "vicinal"
    refused = next(span for span in spans if span.name == "Collections.DropCollection")
    assert refused.status.code == Status.STATUS_CODE_UNSET, "it is the caller's mistake"
    search = next(span for span in spans if span.name == "Search.Search")
    attributes = {pair.key: pair.value for pair in search.attributes}
    assert attributes["db.collection.name"].string_value == "points"
    assert attributes["vicinal.items"].int_value == 1
    assert (search.kind, len(search.trace_id)) == (Span.SPAN_KIND_SERVER, 16)
    phases = [span for span in spans if span.parent_span_id == search.span_id]
    assert "search" in {span.name for span in phases}
    assert search.start_time_unix_nano == phases[0].start_time_unix_nano
    assert phases[-1].end_time_unix_nano <= search.end_time_unix_nano
