// A small shop: declares a collection, writes rows, searches by a vector and by words, and drops it.
//
//   node tour.js [ADDRESS OF THE HTTP PORT]

import { connect } from "vicinal";

const db = connect(process.argv[2] ?? "127.0.0.1:7879", { integers: "number" });
const goods = await db.create("tour_goods", {
  vectors: [{ name: "vector", dimension: 2, metric: "cosine" }],
  columns: [
    { name: "name", type: "string" },
    { name: "price", type: "int32" },
  ],
  texts: [{ name: "text", columns: ["name"] }],
});
try {
  await goods.insert([
    { id: 1, vector: [1, 0], name: "steel kettle", price: 30 },
    { id: 2, vector: [0, 1], name: "ski suit", price: 400 },
    { id: 3, vector: [0.2, 1], name: "woollen gloves", price: 15 },
  ]);
  const near = await goods.search({ vector: [0, 1], filter: "price < 100", columns: ["name"] });
  console.log(`nearest below 100: ${near.hits[0]?.row.name}`);
  const named = await goods.search({ text: "kettle", columns: ["name"] });
  console.log(`by words: ${named.hits[0]?.row.name}`);
} finally {
  await db.drop("tour_goods");
}
