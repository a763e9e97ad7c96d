"""Maps of the vectors."""

import numpy as np
import pytest

import vicinal
from vicinal import Collection, Database, InvalidArgument


def test_a_map_has_a_point_and_a_colour_for_each_row(line: Collection) -> None:
    picture = line.map("tens < {n}", parameters={"n": 8}, rows=60, colour_by="tens")
    assert (picture.points.shape, picture.passing_rows) == ((60, 2), 80)
    assert picture.columns == ["id", "x", "y", "tens"]
    assert np.array_equal(picture["tens"], picture.ids // 10)
    assert np.array_equal(np.c_[picture["x"], picture["y"]], picture.points)
    assert picture.query_points.shape == (0, 2)
    assert line.map("false", colour_by="tens").points.shape == (0, 2)
    with pytest.raises(InvalidArgument, match="no vector column `tens`"):
        line.map(vector_column="tens")


def test_colours_keep_the_name_of_an_axis(line: Collection) -> None:
    line.add_column("x", int | None)
    assert line.map(rows=3, colour_by="x").columns == ["id", "_x", "y", "x"]


async def test_queries_lie_at_their_rows(db: Database, line: Collection) -> None:
    line.search([41.2, 0])
    async with vicinal.connect_async(db.address) as connection:
        picture = await connection["line"].map(with_queries=True)
    assert picture.ids[picture.query_rows].tolist() == [41]
    assert np.allclose(picture.query_points, picture.points[picture.query_rows], atol=0.1)
