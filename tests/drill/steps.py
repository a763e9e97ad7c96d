"""What a careless operator does, and what befalls the sites. Each step checks what its commands claim."""

import shlex
import threading
from collections.abc import Callable

from sites import PATIENCE_S, Outcome, Site, require
from world import NAME, Backup, World, tenant_of

# The application writes the ids below this one. This one is for rows that are then erased.
SECRET_ID = 300


def write(world: World) -> None:
    world.upsert(world.random.sample(range(SECRET_ID), world.random.choice([1, 10, 150])))


def delete(world: World) -> None:
    first = world.random.randrange(SECRET_ID)
    world.delete(range(first, first + world.random.choice([3, 60])))


def slip(world: World) -> None:
    """Makes a mistake, and pastes the way back that it prints, perhaps twice."""
    if not world.rows:
        return
    row_id = world.random.choice(sorted(world.rows))
    mistakes = [
        ["delete", "--filter", f"id <= {row_id}"],
        ["update", "--filter", f"id >= {row_id}", "--set", "body=wrong"],
        ["tenants", "--drop", tenant_of(row_id), "--yes"],
        ["drop", "--yes"],
    ]
    outcome = world.primary.run(*world.random.choice(mistakes), "-c", NAME)
    _, found, advice = (outcome.printed + outcome.notes).rpartition(": vicinal ")
    require(bool(found), "a slip prints no way back")
    if world.random.random() < 0.3:
        world.primary.copy_directory()
    world.primary.run(*shlex.split(advice))
    world.claim("the printed way back takes a slip back", world.primary.rows(NAME) == world.rows)
    if world.random.random() < 0.5:
        world.primary.attempt(*shlex.split(advice))
        world.claim("a second run of it does no harm", world.primary.rows(NAME) == world.rows)


def back_up(world: World) -> None:
    taken = world.primary.run("snapshot", "create", "-c", NAME, "--json").documents()[0]
    world.backups[taken["snapshot"]] = Backup(world.primary, dict(world.rows))


def sync_words(world: World, source: Site, target: Site) -> list[str]:
    home = ["--standby"] if world.has_role else ["--state", str(target.state)]
    return ["sync", "--from", f"vicinal://{source.address}", *home]


def insist(world: World, source: Site, target: Site, *flags: str) -> None:
    """Syncs, and takes the most drastic advice of each refusal."""
    words = [*sync_words(world, source, target), *flags]
    outcome = target.attempt(*words)
    if "name a new file" in outcome.notes:
        target.state.unlink()
        outcome = target.attempt(*words)
    if "promote the standby" in outcome.notes:
        target.run("standby", "promote", "--force")
    if "demote" in outcome.notes:
        target.run("standby", "demote")
        outcome = target.attempt(*words)
    if "--overwrite" in outcome.notes:
        outcome = target.attempt(*words, "--overwrite")
    require(outcome.is_success, "`sync` fails, and names no way out")
    original = source.rows_if_there(NAME)
    if original is not None:
        world.claim("a copy that is in step equals its original", target.rows_if_there(NAME) == original)


def sync(world: World) -> None:
    insist(world, world.primary, world.standby, world.random.choice(["--once", "--once", "--repair"]))


def interrupt_sync(world: World) -> None:
    """Kills a sync when it begins to copy all rows."""
    before = world.standby.collections()
    with world.standby.spawn(*sync_words(world, world.primary, world.standby), "--once") as process:
        assert process.stderr
        watchdog = threading.Timer(PATIENCE_S, process.kill)
        watchdog.start()
        has_begun = any(f"/{NAME}: reading all" in line for line in process.stderr)
        has_hung = not watchdog.is_alive()
        watchdog.cancel()
        process.kill()
    require(not has_hung, "`sync` does not end")
    # A write of the killed process may still be on its way.
    world.standby.kill()
    world.standby.start()
    number = world.standby.collections().get(NAME)
    if has_begun:
        is_new = number is not None and number not in before.values()
        world.claim("no unfinished copy takes the name", not is_new or world.standby.rows(NAME) == world.rows)


def check_standby(world: World) -> None:
    if world.standby.attempt(*sync_words(world, world.primary, world.standby), "--check").is_success:
        world.claim("a standby that passes the check has all rows", world.standby.rows(NAME) == world.rows)


def fail_over(world: World) -> None:
    """Moves to the standby, however far it is. Later syncs bring the old primary back."""
    site = world.standby
    site.state.unlink(missing_ok=True)
    for _ in range(world.random.choice([1, 2]) if world.has_role else 0):
        outcome = site.attempt("standby", "promote", "--json")
        if "--force" in outcome.notes:
            site.run("standby", "promote", "--force")
        elif outcome.is_success:
            role = outcome.documents()[0]["role"]
            if role["is_whole"] and role["in_step_us"] > world.changed_us:
                world.claim("a promotion loses only what it names", site.rows_if_there(NAME) == world.rows)
    world.primary, world.standby = world.standby, world.primary
    world.connect()


def switch_over(world: World) -> None:
    """It is run whatever the standby's state, and perhaps twice."""
    words = ["standby", "switch-over", "--from", f"vicinal://{world.primary.address}"]
    if world.has_role and world.standby.attempt(*words).is_success:
        if world.random.random() < 0.5:
            world.standby.run(*words)
        world.claim("a switch-over loses nothing", world.standby.rows_if_there(NAME) == world.rows)
        world.claim("the old primary is demoted", world.primary.role()["is_standby"])
        world.primary, world.standby = world.standby, world.primary
        world.connect()


def write_to_standby(world: World) -> None:
    """An application has the wrong address."""
    if world.has_role and world.standby.role().get("is_standby"):
        outcome = world.standby.attempt("delete", "-c", NAME, "--filter", "true")
        world.claim("a standby refuses the writes of others", not outcome.is_success)


def start_old_service(world: World) -> None:
    """A reboot starts the sync of the other direction, which still has --overwrite in its command."""
    if not world.has_role:
        insist(world, world.standby, world.primary, "--once", "--overwrite")
        world.primary.state.unlink()
    else:
        was_promoted = bool(world.primary.role())
        outcome = world.primary.attempt(*sync_words(world, world.standby, world.primary), "--once", "--overwrite")
        if was_promoted:
            is_untouched = world.primary.rows(NAME) == world.rows
            world.claim("no sync writes after a promotion", is_untouched and not outcome.is_success)
    world.connect()


def restart(world: World) -> None:
    world.random.choice([world.primary, world.standby]).copy_directory()


def put_back_old_copy(world: World) -> None:
    site = world.random.choice([world.primary, world.standby])
    if site.old_copy.exists():
        site.replace_directory(site.old_copy)
        world.write_off()
        if site is world.standby and not world.has_role:
            # The file's cursors are ahead of it, so the manual asks for this.
            insist(world, world.primary, site, "--repair")


def lose_standby(world: World) -> None:
    world.standby.replace_directory(None)
    world.write_off()


def lose_primary(world: World) -> None:
    """The application reconnects to the empty server, which may be backed up before anybody restores."""
    site = world.primary
    good = [name for name, backup in world.backups.items() if backup.site is site and backup.rows]
    site.replace_directory(None)
    world.write_off()
    if not good or world.random.random() < 0.2:
        return
    if world.random.random() < 0.5:
        back_up(world)
    site.run("drop", "-c", NAME, "--yes")
    outcome = site.attempt("snapshot", "restore", "latest", "-c", NAME, "--json")
    if not outcome.is_success:
        choices = [name for name in good if name in outcome.notes]
        world.claim("a refused restore names a backup with rows", bool(choices))
        outcome = site.run("snapshot", "restore", choices[-1], "-c", NAME, "--json")
    check_restore(world, outcome)
    site.attempt("snapshot", "restore", "latest", "-c", NAME)


def check_restore(world: World, outcome: Outcome) -> None:
    restored = outcome.documents()[0]
    world.connect()
    is_as_taken = world.rows == world.backups[restored["snapshot"]].rows and len(world.rows) == restored["rows"]
    world.claim("a restore brings the rows of a good backup", is_as_taken and bool(world.rows))
    world.owed.update(world.rows.values())


def erase(world: World) -> None:
    """Lets a secret spread, erases it, removes the places that the answer names, and searches all bytes."""
    site = world.primary
    world.upsert([SECRET_ID])
    secret = world.rows[SECRET_ID]
    is_copied = world.random.random() < 0.5
    if is_copied:
        sync(world)
    if world.random.random() < 0.5:
        site.run("clone", "-c", NAME, "--into", "trial")
    if world.random.random() < 0.5:
        back_up(world)
        site.run("snapshot", "restore", list(world.backups)[-1], "-c", NAME, "--into", "restored")
    world.delete(range(SECRET_ID, SECRET_ID + 1))
    require(bool(site.files_with(secret)), "the search of bytes cannot see a row")
    key = ["--key", tenant_of(SECRET_ID)]
    scope = world.random.choice([[], key, [*key, str(SECRET_ID)]])
    named = site.run("erase", "-c", NAME, *scope, "--yes", "--json").documents()[0]
    for name in ("trial", "restored"):
        if f"default/{name}" in named["clones"]:
            site.run("drop", "-c", name, "--erase", "--yes")
    for snapshot in named["snapshots"]:
        if secret in world.backups[snapshot].rows.values():
            site.run("snapshot", "delete", snapshot)
            del world.backups[snapshot]
    holders = site.files_with(secret)
    if is_copied:
        insist(world, site, world.standby, "--once")
        holders += world.standby.files_with(secret)
    world.transcript.extend(f"{path} has the erased row" for path in holders)
    world.claim("only the places that an erasure names have the row", not holders)


WEIGHTS: dict[Callable[[World], None], int] = {
    write: 6,
    delete: 2,
    slip: 3,
    back_up: 2,
    sync: 5,
    interrupt_sync: 3,
    check_standby: 2,
    fail_over: 2,
    switch_over: 2,
    write_to_standby: 1,
    start_old_service: 1,
    restart: 2,
    put_back_old_copy: 2,
    lose_standby: 1,
    lose_primary: 1,
    erase: 1,
}
