//! Golden scripts. Each describes one situation in commands, and lists below each command everything that the replicas send, write
//! and decide as a result. `UPDATE_GOLDEN=1 cargo test --test cores golden` rewrites them.
//!
//! ```text
//! cluster 3            three replicas, founded and linked, nobody leads yet; their disks answer at once
//! cluster 3 with views     the same in the mode `primary-backup`
//! dead 1 2 3           2 and 3 get proof that the process of 1 has ended; perhaps it has not
//! blank 3              three blank replicas without links
//! link 1 2 | link all  shake hands             cut 1 2 | cut 1   break a link, or all of a replica; loses what is on it
//! elect 1              it is elected by all that it is linked to; what is said on the way is not shown
//! campaign 1           no leader was heard of for long          quiet 2 3     … for the least timeout
//! heartbeat 1, check 1     a round of heartbeats, a quorum check is due
//! propose 1 a b        append commands         read 1 7          ask for read 7
//! handover 1, gray 1   as they say             handover 1 3   hand over to 3
//! deliver all          deliver what is in flight, and what that makes others say, until nobody has anything to say
//! deliver 1 2          only what is in flight from 1 to 2, and what disks answer    lose 1 2   lose it instead
//! disk 2 slow | fast   whether its writes wait for `store 2`, which does the oldest (`store 2 all`: all)
//! turn 2: campaign; read 7; deliver 1 2       several inputs in one turn
//! trim 1 4             it keeps no entry up to 4, which its durable state includes
//! fetched 3            the copy of the state that it fetches is there
//! crash 1, start 1     what the disk had not answered is gone
//! unsynced 1           the fsync of what waits fails: it ends, and the next start can read it, though the disk does not have it
//! blackout 1           it crashes, and so does its machine: only what the disk has is left
//! wipe 1               crash, and a new disk   copy 1, restore 1   keep a copy of the disk; crash, and put it back
//! recover 1            crashed: founded again, as the only voter of another cluster
//! found 1              it is told to found with those that it is linked to
//! new 4                a machine with an empty disk, started with `--join`
//! join 4 2             it asks 2 to be let in      join 4 2 at h9   … at another address
//! remove 3 2           2 is asked to have 3 removed
//! show                 where everybody stands
//! ```
//!
//! Holds: After a failed write or fsync, the replica ends.

mod print;
mod world;

use world::World;

/// Runs a script, and returns its text with the actual output below each command.
fn run(script: &str) -> String {
    let mut world = World::default();
    let mut out = Vec::new();
    for line in script.lines() {
        if let Some(command) = line.strip_prefix("> ") {
            out.push(line.to_owned());
            out.extend(world.run(command).into_iter().map(|printed| format!("  {printed}")));
        } else if !line.starts_with("  ") {
            out.push(line.to_owned());
        }
    }
    out.join("\n") + "\n"
}

#[test]
fn scripts_produce_their_recorded_output() {
    let mut scripts: Vec<_> = std::fs::read_dir("tests/golden")
        .expect("cargo runs tests at the root")
        .map(|file| file.expect("a file of it").path())
        .filter(|path| path.extension().is_some_and(|e| e == "txt"))
        .collect();
    scripts.sort();
    assert!(!scripts.is_empty(), "no scripts");
    let update = std::env::var_os("UPDATE_GOLDEN").is_some();
    let mut differ = Vec::new();
    for path in scripts {
        let name = path.display();
        let expected = std::fs::read_to_string(&path).expect("a script is text");
        // Shown if an assertion of the core fails in it.
        println!("{name}");
        let actual = run(&expected);
        if actual == expected {
            continue;
        }
        if update {
            std::fs::write(&path, actual).expect("the script can be rewritten");
            continue;
        }
        let line = actual.lines().zip(expected.lines()).take_while(|(a, e)| a == e).count();
        let got = actual.lines().nth(line);
        let want = expected.lines().nth(line);
        differ.push(format!("{name}:{}\n  expected {want:?}\n  got      {got:?}", line + 1));
    }
    assert!(differ.is_empty(), "{}\nUPDATE_GOLDEN=1 rewrites them, if that is what should happen", differ.join("\n"));
}
