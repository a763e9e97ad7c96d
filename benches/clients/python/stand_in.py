"""A gRPC server that gives every search of Vicinal, Qdrant or Milvus the same ten hits.

It prints its port. Vicinal's answers are fetched once from the server named in the argument.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc
from pymilvus.grpc_gen import milvus_pb2
from qdrant_client import grpc as qdrant


class Handler:
    def __init__(self, vicinal: str) -> None:
        self.vicinal = grpc.insecure_channel(vicinal)
        ids, scores = list(range(10)), [0.5] * 10
        points = qdrant.QueryResponse(result=[{"id": {"num": n}, "score": 0.5} for n in ids])
        hits = {
            "num_queries": 1,
            "top_k": 10,
            "topks": [10],
            "scores": scores,
            "ids": {"int_id": {"data": ids}},
            "primary_field_name": "id",
        }
        self.answers: dict[str, bytes] = {
            "/qdrant.Points/Query": points.SerializeToString(),
            "/milvus.proto.milvus.MilvusService/Search": milvus_pb2.SearchResults(
                results=hits
            ).SerializeToString(),
        }

    def service(self, call: Any) -> Any:
        if call.method.startswith("/vicinal.multiplex."):
            # It has no streams, so every client makes plain calls.
            return None

        def answer(request: bytes, _: object) -> bytes:
            if call.method not in self.answers and call.method.startswith("/vicinal."):
                self.answers[call.method] = self.vicinal.unary_unary(call.method)(request)
            return self.answers.get(call.method, b"")

        return grpc.unary_unary_rpc_method_handler(answer)


if __name__ == "__main__":
    server = grpc.server(ThreadPoolExecutor(1), [Handler(sys.argv[1])])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    print(port, flush=True)
    sys.stdin.read()
    server.stop(None)
