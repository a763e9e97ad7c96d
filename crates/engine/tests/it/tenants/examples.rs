//! Examples belong to one tenant.

use crate::fixture::filter;
use vicinal_engine::{
    CollectionHandle, Example, Recommend, RecommendMethod, Stage, StageKind, Write,
};
use vicinal_types::{Cancel, Effort, ErrorKind, IdType, Result, ScalarType};

use super::answers::{Found, exact, found, tree};
use super::rig::{PLAIN, Shape, engine, names, under};
use crate::blocking::wait_for;
use crate::fixture;

fn liked(of: &CollectionHandle, asked: &Recommend, rows: Option<&str>) -> Result<Vec<Found>> {
    let input = Stage::new(StageKind::Recommend(Box::new(asked.clone())), Vec::new());
    let formula = Stage::new(StageKind::Formula(filter("number - score")), vec![input]);
    let top = Stage::new(StageKind::Diverse(String::new(), 0.5), vec![formula]);
    let search = tree(top, exact(100, rows.map(filter)));
    let hits = wait_for(|done| of.search_trees(search, &[], Cancel::never(), done))?.found.results;
    Ok(found(&hits[0].rows.ids, hits[0].keys.as_ref(), &hits[0].scores))
}

#[test]
fn examples_are_looked_up_in_their_tenant() {
    for shape in [PLAIN, Shape { key: ScalarType::Int16, id: IdType::String }] {
        let ((engine, all), mut names) = (engine(shape.spec(3, 100)), names(&[20, 30, 10]));
        all.write_blocking(Write::Insert(shape.rows(&names, 0)), None).unwrap();
        fixture::flush(&engine);
        engine.create_collection("", shape.own_spec("own"), None).unwrap();
        let (own, ids) = (engine.collection("", "own").unwrap(), shape.ids(3..6));
        names.retain(|(tenant, _)| *tenant == 1);
        own.write_blocking(Write::Insert(shape.rows(&names, 0)), None).unwrap();
        let examples =
            |places: &[usize]| places.iter().map(|at| Example::Row(ids.get(*at))).collect();
        let asked = Recommend {
            column: String::new(),
            positive: examples(&[0, 1]),
            negative: examples(&[2]),
            method: RecommendMethod::Average,
            key: None,
            skips_missing: false,
            effort: Effort::Exact,
        };
        let (expected, is) = (liked(&own, &asked, None).unwrap(), |tenant| shape.is(tenant));
        assert_eq!(expected.len(), 27);
        assert_eq!(liked(&all, &asked, Some(&is(1))).unwrap(), expected);
        assert_eq!(liked(&under(&all, &is(1)), &asked, None).unwrap(), expected);
        assert!(liked(&all, &asked, None).unwrap_err().message().contains("set `key`"));

        // Rows of other tenants with the same ids are no examples.
        let keyed = Recommend { key: Some(shape.key(1)), ..asked };
        assert_eq!(liked(&all, &keyed, Some(&is(0))).unwrap().len(), 20);
        assert_eq!(liked(&all, &keyed, None).unwrap().len(), 57);
        for rule in [is(0), format!("{} or {}", is(0), is(2)), format!("not {}", is(1))] {
            let error = liked(&under(&all, &rule), &keyed, None).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::NotFound, "{rule}");
        }
    }
}
