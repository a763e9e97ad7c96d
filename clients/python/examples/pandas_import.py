"""Loads a pandas frame, and gets the hits as a frame. It needs pandas."""

from datetime import datetime

import pandas as pd

import vicinal

frame = pd.DataFrame(
    {
        "city": ["Lisbon", "Madrid", "Oslo", "Vienna"],
        "vector": [[38.7, -9.1], [40.4, -3.7], [59.9, 10.8], [48.2, 16.4]],
        "visited": pd.to_datetime(["2024-05-01", "", "2025-01-20", ""]),
        "nights": [3, None, 5, None],
    }
)

with vicinal.local() as db:
    cities = db.create(
        "cities",
        vector=vicinal.Vector(2, metric="l2"),
        columns={"city": str, "visited": datetime | None, "nights": int | None},
    )
    print(cities.insert(frame, ids=range(len(frame))))
    porto = [41.1, -8.6]
    print(cities.search(porto, k=2, columns="*").to_pandas())
