//! Chooses the OS user of a private cluster, and ties the cluster's lifetime to this process.
//!
//! PostgreSQL refuses to run as root. If root starts it, it runs as the user `postgres`, or else as `nobody`. If that user cannot
//! access the data directory, it runs in a user namespace that maps root's files to that user. The system utilities `setpriv` and
//! `unshare` do this. Each one execs the next, so the child process *is* PostgreSQL:
//!
//! ```text
//!   [unshare --user …] setpriv --pdeathsig INT [--reuid …] postgres …
//! ```
//!
//! With `--pdeathsig INT`, the kernel triggers a clean shutdown when the thread that started the server ends, including when this
//! process is killed. Without `setpriv`, a shell reads a pipe from this process and sends SIGINT when the pipe closes.

use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};

use nix::unistd::{Gid, Uid, User, chown};

use super::DatabaseError;

/// The users that a cluster started by root runs as: the first that exists.
const UNPRIVILEGED_USERS: &[&str] = &["postgres", "nobody"];

/// A shell script that runs its arguments, and sends SIGINT to that child when stdin closes. Used if `setpriv` is missing.
const PIPE_WATCHER: &str = r#"exec 3<&0
"$@" </dev/null 3<&- & child=$!
( read _ <&3; kill -INT $child ) 2>/dev/null & watcher=$!
wait $child; status=$?
kill $watcher 2>/dev/null; exit $status"#;

/// The OS user that runs the cluster's programs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Identity {
    /// The current user, who is not root.
    CurrentUser,
    /// An unprivileged user.
    Unprivileged { uid: u32, gid: u32 },
    /// An unprivileged user in a user namespace that maps it to the current user.
    Namespace { uid: u32, gid: u32 },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChildLifetime {
    /// The program runs to completion.
    Independent,
    /// The program is stopped when the calling thread ends.
    EndsWithThread,
}

impl Identity {
    /// Chooses an identity that can write to `folders`, and makes it their owner. The folders must exist and belong to the
    /// current user.
    pub(super) fn choose(folders: &[&Path]) -> Result<Self, DatabaseError> {
        if !Uid::effective().is_root() {
            return Ok(Self::CurrentUser);
        }
        let user = UNPRIVILEGED_USERS
            .iter()
            .find_map(|name| User::from_name(name).ok().flatten())
            .filter(|user| !user.uid.is_root());
        let unreachable = |name: &str| DatabaseError::Unreachable {
            path: folders.first().map_or_else(Default::default, Into::into),
            user: name.to_owned(),
        };
        let Some(user) = user else {
            return Err(unreachable("nobody"));
        };
        let (uid, gid) = (user.uid.as_raw(), user.gid.as_raw());
        let other = Self::Unprivileged { uid, gid };
        let as_other = folders.iter().all(|folder| {
            ensure_owner(folder, user.uid, user.gid).is_ok() && other.can_write_to(folder)
        });
        if as_other {
            return Ok(other);
        }
        for folder in folders {
            ensure_owner(folder, Uid::from_raw(0), Gid::from_raw(0))
                .map_err(DatabaseError::io(format!("chown {}", folder.display())))?;
        }
        let namespace = Self::Namespace { uid, gid };
        if folders.iter().all(|folder| namespace.can_write_to(folder)) {
            return Ok(namespace);
        }
        Err(unreachable(&user.name))
    }

    /// Recursively makes this identity the owner of `folder`, if the cluster last ran under another identity.
    pub(super) fn take_over(&self, folder: &Path) -> Result<(), DatabaseError> {
        let (uid, gid) = match self {
            Self::CurrentUser => return Ok(()),
            Self::Unprivileged { uid, gid } => (Uid::from_raw(*uid), Gid::from_raw(*gid)),
            Self::Namespace { .. } => (Uid::from_raw(0), Gid::from_raw(0)),
        };
        let io = || DatabaseError::io(format!("give {} to its user", folder.display()));
        if std::fs::metadata(folder).map_err(io())?.uid() == uid.as_raw() {
            return Ok(());
        }
        chown_tree(folder, uid, gid).map_err(io())
    }

    fn can_write_to(&self, folder: &Path) -> bool {
        let mut command = self.command(Path::new("test"), ChildLifetime::Independent);
        command.arg("-w").arg(folder).stderr(Stdio::null());
        command.status().is_ok_and(|status| status.success())
    }

    /// A command that runs `program` under this identity. The caller adds the arguments.
    pub(super) fn command(&self, program: &Path, lifetime: ChildLifetime) -> Command {
        let has_setpriv = is_on_path("setpriv");
        let mut argv: Vec<String> = Vec::new();
        if let Self::Namespace { uid, gid } = self {
            argv.extend(["unshare".to_owned(), "--user".to_owned()]);
            argv.push(format!("--map-user={uid}"));
            argv.push(format!("--map-group={gid}"));
        }
        if has_setpriv {
            let mut setpriv = Vec::new();
            if lifetime == ChildLifetime::EndsWithThread {
                setpriv.extend(["--pdeathsig", "INT"].map(str::to_owned));
            }
            if let Self::Unprivileged { uid, gid } = self {
                setpriv.push(format!("--reuid={uid}"));
                setpriv.push(format!("--regid={gid}"));
                setpriv.push("--clear-groups".to_owned());
            }
            if !setpriv.is_empty() {
                argv.push("setpriv".to_owned());
                argv.extend(setpriv);
                argv.push("--".to_owned());
            }
        } else if lifetime == ChildLifetime::EndsWithThread {
            argv.extend(["sh", "-c", PIPE_WATCHER, "sh"].map(str::to_owned));
        }
        let mut command = match argv.split_first() {
            Some((first, rest)) => {
                let mut command = Command::new(first);
                command.args(rest).arg(program);
                command
            }
            None => Command::new(program),
        };
        if let (Self::Unprivileged { uid, gid }, false) = (self, has_setpriv) {
            command.uid(*uid).gid(*gid);
        }
        if lifetime == ChildLifetime::EndsWithThread && !has_setpriv {
            command.stdin(Stdio::piped());
        } else {
            command.stdin(Stdio::null());
        }
        // A terminal sends Ctrl-C to the whole process group, but the cluster must outlive the pump's last flush.
        command.process_group(0);
        command
    }
}

/// Changes a folder's owner, unless it is already correct.
fn ensure_owner(folder: &Path, uid: Uid, gid: Gid) -> std::io::Result<()> {
    let metadata = std::fs::metadata(folder)?;
    if metadata.uid() == uid.as_raw() && metadata.gid() == gid.as_raw() {
        return Ok(());
    }
    chown(folder, Some(uid), Some(gid))?;
    Ok(())
}

/// Changes the owner recursively. The folder itself is changed last, because its owner marks the work as complete.
fn chown_tree(folder: &Path, uid: Uid, gid: Gid) -> std::io::Result<()> {
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            chown_tree(&entry.path(), uid, gid)?;
        } else {
            std::os::unix::fs::lchown(entry.path(), Some(uid.as_raw()), Some(gid.as_raw()))?;
        }
    }
    chown(folder, Some(uid), Some(gid))?;
    Ok(())
}

fn is_on_path(program: &str) -> bool {
    std::env::var_os("PATH").is_some_and(|path| {
        std::env::split_paths(&path).any(|folder| folder.join(program).is_file())
    })
}
