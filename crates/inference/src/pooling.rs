//! From the vectors of a text's tokens to the text's vector.

use vicinal_models::wire::Pooling;

/// Appends the pooled vector of at least one token.
pub(crate) fn pool(pooling: Pooling, tokens: &[f32], width: usize, into: &mut Vec<f32>) {
    let count = (tokens.len() / width) as f32;
    let start = into.len();
    let mut sum = |weight: &dyn Fn(usize) -> f32| {
        into.resize(start + width, 0.0);
        for (at, token) in tokens.chunks(width).enumerate() {
            let weight = weight(at);
            into[start..].iter_mut().zip(token).for_each(|(sum, value)| *sum += weight * value);
        }
    };
    match pooling {
        Pooling::Mean => sum(&|_| count.recip()),
        Pooling::RootMean => sum(&|_| count.sqrt().recip()),
        Pooling::WeightedMean => sum(&|at| (at + 1) as f32 * 2.0 / (count * (count + 1.0))),
        Pooling::First => into.extend(&tokens[..width]),
        Pooling::Last => into.extend(&tokens[tokens.len() - width..]),
        Pooling::Max => into.extend(
            (0..width)
                .map(|at| tokens[at..].iter().step_by(width).fold(f32::MIN, |a, b| a.max(*b))),
        ),
    }
}

pub(crate) fn normalise(vector: &mut [f32]) {
    // PyTorch's bound.
    let length = vector.iter().map(|element| element * element).sum::<f32>().sqrt().max(1e-12);
    vector.iter_mut().for_each(|element| *element /= length);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_pooling_follows_its_formula() {
        let tokens = [1.0, -8.0, 3.0, -4.0, 2.0, -6.0, 2.0, -2.0];
        for (pooling, expected) in [
            (Pooling::First, [1.0, -8.0]),
            (Pooling::Last, [2.0, -2.0]),
            (Pooling::Max, [3.0, -2.0]),
            (Pooling::Mean, [2.0, -5.0]),
            (Pooling::RootMean, [4.0, -10.0]),
            (Pooling::WeightedMean, [2.1, -4.2]),
        ] {
            let mut found = vec![7.0];
            pool(pooling, &tokens, 2, &mut found);
            assert_eq!((found.len(), found[0]), (3, 7.0));
            let is_near = found[1..].iter().zip(expected).all(|(a, b)| (a - b).abs() < 1e-5);
            assert!(is_near, "{pooling:?}: {found:?}");
        }
    }
}
