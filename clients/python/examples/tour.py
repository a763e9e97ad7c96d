"""A tour of the client. It needs nothing but the package."""

import numpy as np

import vicinal

with vicinal.local() as db:
    products = db.create(
        "products",
        vector=vicinal.Vector(32, metric="cosine"),
        columns={"colour": str, "price": float, "note": str | None},
    )
    random = np.random.default_rng(1)
    vectors = random.normal(size=(3000, 32))
    products.insert(
        {
            "id": range(3000),
            "vector": vectors,
            "colour": ["red", "green", "blue"] * 1000,
            "price": random.integers(1, 100, 3000),
        }
    )

    print("Nearest to product 7:")
    print(products.search(vectors[7], k=3, columns=["colour", "price"]))

    print("\nOnly cheap ones:")
    print(products.search(vectors[7], k=3, filter="price < {n}", parameters={"n": 5}, columns="*"))

    print("\nThe two nearest of each colour:")
    for colour, rows in products.search(vectors[7], group_by="colour", group_size=2).groups.items():
        print(colour, [row["id"] for row in rows])

    print("\nAfter an update and a delete:")
    products.update({"id": 7, "note": "sold out"})
    products.delete(8)
    print(products.get([7, 8, 9]))

    print("\nPrices by colour:")
    for group in products.aggregate("avg(price)", group_by="colour"):
        print(group)

    print(f"\n{sum(len(page) for page in products.scroll())} products are left.")
