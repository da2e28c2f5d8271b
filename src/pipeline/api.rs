//! Reads and writes comments and issues with `gh api` or `glab api`, which know the server and its token.
//!
//! Texts go through standard input as JSON. The arguments have only numbers, digests and the repository's name.
//! See <https://docs.github.com/en/rest> and <https://docs.gitlab.com/api/>.

use std::{
    env,
    io::Write as _,
    process::{Command, Stdio},
};

use miette::{IntoDiagnostic as _, Result, WrapErr as _, miette};
use serde_json::{Value, json};

use super::CodeHost::{self, GitHub, GitLab};

/// The author of everything that is written with the token of a workflow.
const GITHUB_BOT: &str = "github-actions[bot]";

/// The API of one repository.
#[derive(Debug)]
pub(super) struct Api {
    host: CodeHost,
    /// The beginning of all paths.
    repository: String,
    /// The name of the user to whom the token belongs.
    user: String,
}

/// A pull request, which GitLab calls a merge request.
pub(super) struct Pull {
    pub(super) number: u64,
    /// The newest commit of its branch.
    pub(super) commit: String,
    /// The branch into which it is merged.
    pub(super) target: String,
    /// A time in the format of RFC 3339.
    pub(super) merged_at: Option<String>,
}

/// A comment or an issue that the pipeline has written.
pub(super) struct Post {
    pub(super) id: u64,
    pub(super) text: String,
    /// A time in the same format and zone as [`Pull::merged_at`].
    pub(super) updated_at: String,
}

impl Api {
    /// The API of the repository whose pipeline runs this program.
    pub(super) fn of_job(host: CodeHost) -> Result<Self> {
        Ok(match host {
            GitHub => Self {
                host,
                repository: format!("repos/{}", variable("GITHUB_REPOSITORY")?),
                user: GITHUB_BOT.to_owned(),
            },
            GitLab => {
                let repository = format!("projects/{}", variable("CI_PROJECT_ID")?);
                Self { host, repository, user: text(&call(host, &["user"], None)?[0], "/username")? }
            }
        })
    }

    const fn word<'w>(&self, github: &'w str, gitlab: &'w str) -> &'w str {
        match self.host {
            GitHub => github,
            GitLab => gitlab,
        }
    }

    /// The branch for which the pipeline runs.
    pub(super) fn branch(&self) -> Result<String> {
        variable(self.word("GITHUB_REF_NAME", "CI_COMMIT_REF_NAME"))
    }

    pub(super) fn pull(&self, number: u64) -> Result<Pull> {
        let path = format!("{}/{}/{number}", self.repository, self.word("pulls", "merge_requests"));
        self.read_pull(&call(self.host, &[&path], None)?[0])
    }

    /// The pull requests that have brought a commit, or that contain it.
    pub(super) fn pulls_of(&self, commit: &str) -> Result<Vec<Pull>> {
        let (commits, pulls) = (self.word("commits", "repository/commits"), self.word("pulls", "merge_requests"));
        self.list(&format!("{commits}/{commit}/{pulls}?"))?.iter().map(|pull| self.read_pull(pull)).collect()
    }

    fn read_pull(&self, pull: &Value) -> Result<Pull> {
        Ok(Pull {
            number: number(pull, self.word("/number", "/iid"))?,
            commit: text(pull, self.word("/head/sha", "/sha"))?,
            target: text(pull, self.word("/base/ref", "/target_branch"))?,
            merged_at: text(pull, "/merged_at").ok(),
        })
    }

    fn comments(&self, pull: u64) -> String {
        format!("{}/{pull}/{}", self.word("issues", "merge_requests"), self.word("comments", "notes"))
    }

    /// The pipeline's comment that begins with `mark`.
    pub(super) fn comment(&self, pull: u64, mark: &str) -> Result<Option<Post>> {
        self.find(&format!("{}?", self.comments(pull)), ["/id", "/body"], mark)
    }

    /// Replaces the comment that begins with `mark`, or writes a first one.
    pub(super) fn write_comment(&self, pull: u64, mark: &str, markdown: &str) -> Result<()> {
        let body = json!({"body": format!("{mark}\n\n{markdown}")});
        match (self.comment(pull, mark)?, self.host) {
            (None, _) => self.send("POST", &self.comments(pull), &body),
            (Some(Post { id, .. }), GitHub) => self.send("PATCH", &format!("issues/comments/{id}"), &body),
            (Some(Post { id, .. }), GitLab) => self.send("PUT", &format!("{}/{id}", self.comments(pull)), &body),
        }
    }

    fn issue(&self, mark: &str) -> Result<Option<Post>> {
        let path = self.word("issues?state=open&", "issues?state=opened&");
        self.find(path, [self.word("/number", "/iid"), self.word("/body", "/description")], mark)
    }

    /// Replaces the text of the open issue that begins with `mark`, or opens one.
    pub(super) fn write_issue(&self, mark: &str, title: &str, markdown: &str) -> Result<()> {
        let body = json!({"title": title, self.word("body", "description"): format!("{mark}\n\n{markdown}")});
        match self.issue(mark)? {
            None => self.send("POST", "issues", &body),
            Some(Post { id, .. }) => self.send(self.word("PATCH", "PUT"), &format!("issues/{id}"), &body),
        }
    }

    /// Closes the open issue that begins with `mark`, if there is one.
    pub(super) fn close_issue(&self, mark: &str) -> Result<()> {
        let Some(Post { id, .. }) = self.issue(mark)? else { return Ok(()) };
        let body = json!({self.word("state", "state_event"): self.word("closed", "close")});
        self.send(self.word("PATCH", "PUT"), &format!("issues/{id}"), &body)
    }

    /// Every user can write a text with the mark, so only those of the pipeline's own user count.
    fn find(&self, path: &str, [id, body]: [&str; 2], mark: &str) -> Result<Option<Post>> {
        let is_own = |post: &&Value| {
            text(post, self.word("/user/login", "/author/username")).is_ok_and(|user| user == self.user)
                && text(post, body).is_ok_and(|text| text.starts_with(mark))
        };
        let read = |post: &Value| -> Result<Post> {
            Ok(Post { id: number(post, id)?, text: text(post, body)?, updated_at: text(post, "/updated_at")? })
        };
        let own: Vec<Post> = self.list(path)?.iter().filter(is_own).map(read).collect::<Result<_>>()?;
        Ok(own.into_iter().max_by_key(|post| post.id))
    }

    /// The items of all pages. `path` ends with `?` or `&`.
    fn list(&self, path: &str) -> Result<Vec<Value>> {
        let pages = call(self.host, &["--paginate", &format!("{}/{path}per_page=100", self.repository)], None)?;
        let items = |page| if let Value::Array(items) = page { Ok(items) } else { Err(unexpected("a list")) };
        Ok(pages.into_iter().map(items).collect::<Result<Vec<_>>>()?.concat())
    }

    fn send(&self, method: &str, path: &str, body: &Value) -> Result<()> {
        let path = format!("{}/{path}", self.repository);
        let args = ["--method", method, "--header", "Content-Type: application/json", "--input", "-", &path];
        call(self.host, &args, Some(body)).map(drop)
    }
}

/// Returns the answers of the API, one for each page and at least one. The job's time limit ends a program that hangs.
fn call(host: CodeHost, args: &[&str], body: Option<&Value>) -> Result<Vec<Value>> {
    let program = if host == GitHub { "gh" } else { "glab" };
    let mut command = Command::new(program);
    command.arg("api").args(args).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().into_diagnostic().wrap_err_with(|| format!("{program} can't be started"))?;
    if let Some((mut input, body)) = child.stdin.take().zip(body) {
        // A program that stops reading has failed, and says why.
        _ = input.write_all(body.to_string().as_bytes());
    }
    let ended = child.wait_with_output().into_diagnostic()?;
    if !ended.status.success() {
        let (path, why) = (args.last().unwrap_or(&""), String::from_utf8_lossy(&ended.stderr));
        let help = "the first lines of the pipeline's file say which token the job needs";
        return Err(miette!(help = help, "`{program} api {path}` has failed: {}", why.trim()));
    }
    let pages: Result<Vec<Value>, _> = serde_json::Deserializer::from_slice(&ended.stdout).into_iter().collect();
    pages.ok().filter(|pages| !pages.is_empty()).ok_or_else(|| unexpected("JSON"))
}

fn variable(name: &str) -> Result<String> {
    let help = "this command runs in the pipeline that `fmp init --ci` writes";
    env::var(name).map_err(|_| miette!(help = help, "the variable {name} is not set"))
}

fn text(value: &Value, pointer: &str) -> Result<String> {
    value.pointer(pointer).and_then(Value::as_str).map(str::to_owned).ok_or_else(|| unexpected(pointer))
}

fn number(value: &Value, pointer: &str) -> Result<u64> {
    value.pointer(pointer).and_then(Value::as_u64).ok_or_else(|| unexpected(pointer))
}

fn unexpected(what: &str) -> miette::Report {
    miette!("an answer of the code host lacks {what}")
}
