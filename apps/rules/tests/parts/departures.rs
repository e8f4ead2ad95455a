//! Counting who has left a waiting room.

use app_rules::internals::DepartedRanks;

#[test]
fn ranges_are_counted_as_a_list_would() {
    let mut tree = DepartedRanks::default();
    let mut list: Vec<bool> = Vec::new();
    for step in 0u32..600 {
        tree.push();
        list.push(false);
        if step % 3 == 1 {
            let rank = (step * 7) % (step + 1);
            if !list[rank as usize] {
                tree.leave(rank);
                list[rank as usize] = true;
            }
        }
        let rank = (step * 5) % (step + 2);
        let expected = list
            .iter()
            .take(rank as usize)
            .filter(|has_left| **has_left)
            .count();
        assert_eq!(
            tree.before(rank),
            expected as u32,
            "step {step}, rank {rank}"
        );
    }
}
