//! Runs the graph over the tokens of some texts.

use crate::pooling::{normalise, pool};
use crate::tokens::Tokens;
use rten::{Model, NodeId, RunOptions, ThreadPool, Value};
use rten_tensor::Layout as _;
use std::sync::Arc;
use vicinal_models::wire::Recipe;

/// The output of a graph that pools by itself.
const POOLED: &str = "sentence_embedding";

/// The tokens of a run of several texts, with padding. Longer runs are no faster.
const RUN_TOKENS_MAX: usize = 256;

/// A graph that takes tokens.
pub(crate) struct Network {
    model: Model,
    inputs: Vec<(NodeId, Input)>,
    output: NodeId,
    pub(crate) kind: Kind,
    recipe: Recipe,
}

/// What a graph gives for a text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    TokenVectors,
    Vector,
    Score,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Input {
    Ids,
    Mask,
    TypeIds,
    Positions,
}

impl Network {
    /// Finds out what the graph takes and gives. That needs a run, since files need not state shapes.
    pub(crate) fn new(
        model: Model,
        recipe: &Recipe,
        probe: &Tokens,
        threads: &Arc<ThreadPool>,
    ) -> Result<Self, String> {
        let name = |id: NodeId| model.node_info(id).and_then(|it| it.name()).unwrap_or_default();
        let input = |id: &NodeId| match name(*id) {
            "input_ids" => Ok((*id, Input::Ids)),
            "attention_mask" => Ok((*id, Input::Mask)),
            "token_type_ids" => Ok((*id, Input::TypeIds)),
            "position_ids" => Ok((*id, Input::Positions)),
            other => Err(format!("its graph takes `{other}`, and only tokens can be given")),
        };
        let inputs = model.input_ids().iter().map(input).collect::<Result<_, _>>()?;
        let outputs = model.output_ids();
        let output = outputs.iter().find(|id| name(**id) == POOLED).or(outputs.first());
        let output = *output.ok_or("its graph has no output")?;
        let output_name = name(output).to_owned();
        let mut network = Self { model, inputs, output, kind: Kind::Score, recipe: recipe.clone() };
        let outcome = network.raw(&[probe], threads)?;
        network.kind = match (&outcome.shape[..], &*output_name) {
            ([1, _], POOLED) => Kind::Vector,
            ([1] | [1, 1], _) => Kind::Score,
            ([1, count, _], name) if *count == probe.ids.len() && name != "logits" => {
                recipe.obstacle.clone().map_or(Ok(Kind::TokenVectors), Err)?
            }
            (shape, name) => {
                return Err(format!(
                    "its graph gives `{name}` in the shape {shape:?}, which is neither a vector for each token nor one score"
                ));
            }
        };
        Ok(network)
    }

    /// Groups the places of texts into runs. Short texts of about one length share the reading of the weights.
    pub(crate) fn runs(&self, texts: &[Tokens]) -> Vec<Vec<usize>> {
        let can_pad = self.inputs.iter().any(|(_, input)| *input == Input::Mask);
        let length = |at: usize| texts[at].ids.len();
        let mut order = Vec::from_iter(0..texts.len());
        order.sort_by_key(|at| std::cmp::Reverse(length(*at)));
        let mut runs = Vec::<Vec<usize>>::new();
        for at in order {
            let takes = |run: &&mut Vec<usize>| {
                let longest = length(run[0]);
                let padding_max = if can_pad { (longest / 8).max(4) } else { 0 };
                longest - length(at) <= padding_max && (run.len() + 1) * longest <= RUN_TOKENS_MAX
            };
            match runs.last_mut().filter(takes) {
                Some(run) => run.push(at),
                None => runs.push(vec![at]),
            }
        }
        runs
    }

    /// The vector of each text. A score is a vector of one element.
    pub(crate) fn run(
        &self,
        texts: &[&Tokens],
        threads: &Arc<ThreadPool>,
    ) -> Result<Vec<Vec<f32>>, String> {
        let Tensor { shape, elements } = self.raw(texts, threads)?;
        if shape.first() != Some(&texts.len()) || elements.is_empty() {
            return Err(format!("its graph gives the shape {shape:?} for {} texts", texts.len()));
        }
        let mut vectors = Vec::new();
        for (text, own) in texts.iter().zip(elements.chunks(elements.len() / texts.len())) {
            let mut vector = Vec::new();
            if self.kind == Kind::TokenVectors {
                let tokens = &own[..text.ids.len().max(1) * shape[2]];
                for pooling in &self.recipe.steps.poolings {
                    pool(*pooling, tokens, shape[2], &mut vector);
                }
            } else {
                vector.extend(own);
            }
            if self.recipe.steps.normalises && self.kind != Kind::Score {
                normalise(&mut vector);
            }
            if !vector.iter().all(|element| element.is_finite()) {
                return Err("its graph gives NaN or an infinity".to_owned());
            }
            vectors.push(vector);
        }
        Ok(vectors)
    }

    fn raw(&self, texts: &[&Tokens], threads: &Arc<ThreadPool>) -> Result<Tensor, String> {
        let longest = texts.iter().map(|text| text.ids.len()).max().unwrap_or(0).max(1);
        let value = |input: Input, text: &Tokens, at: usize| match input {
            Input::Ids => text.ids.get(at).unwrap_or(&self.recipe.pad_id).cast_signed(),
            Input::Mask => i32::from(at < text.ids.len().max(1)),
            Input::TypeIds => text.type_ids.get(at).unwrap_or(&0).cast_signed(),
            Input::Positions => i32::try_from(at).expect("a window is shorter"),
        };
        let inputs = self.inputs.iter().map(|&(id, input)| {
            let row = |text| (0..longest).map(move |at| value(input, text, at));
            let values = Vec::from_iter(texts.iter().copied().flat_map(row));
            let values = Value::from_shape([texts.len(), longest], values);
            (id, values.expect("the shape is theirs").into())
        });
        let options = RunOptions::default().with_thread_pool(Some(Arc::clone(threads)));
        let outputs = self.model.run(inputs.collect(), &[self.output], Some(options));
        let output = outputs.map_err(|error| format!("its graph fails: {error}"))?.swap_remove(0);
        let tensor = output.into_tensor::<f32>().ok_or("its graph gives no floats")?;
        Ok(Tensor { shape: tensor.shape().to_vec(), elements: tensor.into_data() })
    }
}

struct Tensor {
    shape: Vec<usize>,
    elements: Vec<f32>,
}

/// About the most memory of a run: sixteen vectors for each token, and three matrices for each head.
pub(crate) fn run_bytes(recipe: &Recipe, text_count: usize, tokens: usize) -> u64 {
    let [tokens, width, heads] = [tokens, recipe.width, recipe.head_count].map(|it| it as u64);
    let floats = (16 * width + 3 * heads * tokens).saturating_mul(tokens);
    floats.saturating_mul(4 * text_count as u64)
}

/// The memory of the largest run.
pub(crate) fn run_bytes_max(recipe: &Recipe) -> u64 {
    run_bytes(recipe, 1, recipe.tokens_max.max(RUN_TOKENS_MAX))
}
