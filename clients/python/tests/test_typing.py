"""Words are found as people type them."""

import warnings
from typing import Any

import pytest

import vicinal
from vicinal import Database, TextIndex


def texts(db: Database, *bodies: str, **index: Any) -> vicinal.Collection:
    """The ids are 1, 2, 3 and so on."""
    rows = {"id": range(1, len(bodies) + 1), "body": list(bodies)}
    return db.create(f"c{len(db.list())}", rows, texts=TextIndex("body", **index))


def found(among: vicinal.Collection, text: str, **options: Any) -> list[int]:
    return list(among.search(text=text, **options).ids.tolist())


FOUND: list[tuple[dict[str, str], str, str]] = [
    ({"language": "french"}, "sécurité", "securite"),
    ({"language": "french"}, "securite", "sécurité"),
    ({"language": "spanish"}, "García", "garcia"),
    ({"language": "portuguese"}, "São João", "sao joao"),
    ({"language": "english"}, "Beyoncé Nestlé résumé", "beyonce nestle resume"),
    ({}, "Intel® Core™ i7", "core"),
    ({}, "Einstein¹ wrote", "einstein"),
    ({}, "m²", "m2"),
    ({}, "كِتَاب كتـــاب", "كتاب"),
    ({}, "أحمد", "احمد"),
    ({}, "کتاب علی", "كتاب علي"),
    ({}, "שָׁלוֹם", "שלום"),
    ({}, "ёлка за́мок", "елка замок"),
    ({}, "٢٠٢٤", "2024"),
    ({}, "cœur Encyclopædia", "coeur encyclopaedia"),
    ({}, "O'Brien don't", "obrien dont"),
    ({}, "Oʼbrien", "O'Brien"),
    ({}, "a 🍉", "🍉"),
    ({"split": "code"}, "javascript tutorial", "JavaScript tutorial"),
    ({"split": "code"}, "JavaScript tutorial", "javascript tutorial"),
    ({"split": "products"}, "MT1023", "MT-1023"),
    ({"split": "products"}, "MT1023", "1023"),
    ({"split": "products"}, "KT-INS114-DRE wi-fi U.S.A.", "ktins114dre wifi usa"),
    ({"split": "products"}, "16GB 1,000", "16 gb 1000"),
    ({"symbols": "+#"}, "C++", "c++"),
]
NOT_FOUND: list[tuple[dict[str, str], str, str]] = [
    ({}, "北方的京剧 东京很大", "北京"),
    ({}, "ケーキ サッカー", "コーヒー"),
    ({}, "겨울", "서울"),
    ({}, "ทะเล", "ไทย"),
    ({}, "1½ cups", "11"),
    ({}, "10²", "102"),
    ({}, "мой", "мои"),
    ({"language": "english"}, "it's John's", "Mary's"),
    ({"language": "french"}, "l'eau", "l'avion"),
    ({"split": "code"}, "java", "JavaScript"),
    ({"split": "products"}, "14.3", "3.14"),
    ({"symbols": "+#"}, "vitamin C, C#", "C++"),
]


def test_searches_filters_and_phrases_find_the_same_rows(db: Database) -> None:
    for index, body, typed in FOUND + NOT_FOUND:
        rows, expected = texts(db, body, **index), int((index, body, typed) in FOUND)
        tests = ["has_words", "has_any_word", "has_phrase"]
        counts = [rows.count(f"{it}(text, {{it}})", parameters={"it": typed}) for it in tests]
        searches = [{}, {"all_words": True}]
        counts += [len(found(rows, typed, **options)) for options in searches]
        assert counts == [expected] * 5, (body, typed)


def test_the_typed_word_counts_most_and_numbers_have_no_typos(db: Database) -> None:
    rows = texts(
        db, "house", "a horse in a field", "horse", "carpet", "car", "iphone15", "ice cream"
    )
    assert found(rows, "horse", typos=True) == [3, 2, 1]
    assert found(rows, "car", prefix=True) == [5, 4]
    assert found(rows, "iphone14", typos=True) == []
    assert found(rows, "icecream", typos=True) == [7]
    assert found(rows, "car pet", typos=True, all_words=True) == [4]
    assert found(texts(db, "hysterically", language="en"), "hqsterically", typos=True) == [1]


def test_the_syntax_has_operators_brackets_and_columns(db: Database) -> None:
    rows = {
        "id": [1, 2, 3],
        "title": ["cat", "dog", ""],
        "body": ["new york", "los angeles cat", "12 pizza, a 14 pie"],
    }
    places = db.create("places", rows, texts=["title", "body"])
    for text, expected in [
        ('"new york" OR "los angeles"', [1, 2]),
        ("title:cat", [1]),
        ("cat AND (york OR pie)", [1]),
        ("cat NOT (york OR pie)", [2]),
        ('12" pizza 14" pie', [3]),
        ('"los cat"~1', [2]),
    ]:
        assert sorted(found(places, text, syntax=True)) == expected, text
    assert (
        found(texts(db, "javascript tutorial", split="code"), "tutorial -JavaScript", syntax=True)
        == []
    )


@pytest.mark.parametrize(
    ("text", "marked"),
    [
        ('"the who"', "The band [the] [who] played. Who is the best"),
        ("ไทย", "ภาษา[ไทย]ง่าย"),
        ("北京", "北方的京剧在[北京]"),
    ],
)
def test_highlights_mark_only_what_matched(db: Database, text: str, marked: str) -> None:
    rows = texts(db, marked.replace("[", "").replace("]", ""))
    assert (
        rows.search(text=text, syntax=True, highlight=True).highlights[0][0].marked("[", "]")
        == marked
    )


def test_synonyms_and_stop_words_change_at_any_time(db: Database) -> None:
    rows = texts(db, "the television", "the tv", "new york", "nyc", "the end")
    rows.flush()
    assert found(rows, "the tv") == [2, 1, 5]
    index = TextIndex(
        "body", stop_words="english", synonyms=[["tv", "television"], {"nyc": "new york"}]
    )
    with warnings.catch_warnings(action="error"):
        db.apply(rows.name, columns={"body": str | None}, texts=index)
    db.create(rows.name, texts=index, exist_ok=True)
    assert found(rows, "the tv") == found(rows, "what is a tv", all_words=True) == [2, 1]
    assert (found(rows, "nyc"), found(rows, "new york"), len(found(rows, "the"))) == (
        [4, 3],
        [3],
        3,
    )
    assert found(rows, '"the end"', syntax=True) == [5]
    assert rows.count("has_words(text, 'television')") == 2
    assert [it[0].words for it in rows.search(text="the tv", highlight=True).highlights] == [
        ["tv"],
        ["television"],
    ]
    assert found(rows, "new york end tv", min_words="50%") == [3]
    with pytest.raises(vicinal.InvalidArgument, match=r"(?i)null"):
        db.apply(rows.name, columns={"body": str}, texts=index)
