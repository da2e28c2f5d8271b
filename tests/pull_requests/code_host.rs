//! A server on this computer with the parts of GitHub's and GitLab's APIs that the pipelines use.
//!
//! Paths and fields are those of <https://docs.github.com/en/rest> and <https://docs.gitlab.com/api/>.

use std::{
    collections::BTreeMap,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard},
    thread,
};

use serde_json::{Value, json};

pub(crate) const TOKEN: &str = "canary-token";

/// Lists have pages of this size, so that clients have to ask for more.
const PAGE: usize = 2;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Host {
    GitHub,
    GitLab,
}

impl Host {
    pub(crate) fn pick<T>(self, github: T, gitlab: T) -> T {
        if self == Self::GitHub { github } else { gitlab }
    }

    pub(crate) fn bot(self) -> &'static str {
        self.pick("github-actions[bot]", "project_7_bot")
    }
}

#[derive(Debug, Clone, Default)]
pub(crate) struct Pull {
    pub(crate) branch: String,
    pub(crate) commit: String,
    /// The commit that the merge has made, and its time.
    pub(crate) merged: Option<(String, String)>,
}

/// A comment, or an issue if it has no `pull`.
#[derive(Debug, Clone)]
pub(crate) struct Post {
    pub(crate) pull: Option<usize>,
    pub(crate) author: String,
    pub(crate) text: String,
    pub(crate) updated_at: String,
    pub(crate) is_open: bool,
}

/// The numbers of pull requests and the ids of posts are their positions, from 1.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub(crate) pulls: Vec<Pull>,
    pub(crate) posts: Vec<Post>,
    seconds: u32,
}

impl State {
    pub(crate) fn now(&mut self) -> String {
        self.seconds += 1;
        format!("2026-01-01T00:{:02}:{:02}Z", self.seconds / 60, self.seconds % 60)
    }

    pub(crate) fn post(&mut self, pull: Option<usize>, author: &str, text: &str) {
        let updated_at = self.now();
        self.posts.push(Post { pull, author: author.to_owned(), text: text.to_owned(), updated_at, is_open: true });
    }

    fn pull_as_json(&self, host: Host, number: usize) -> Option<Value> {
        let Pull { commit, merged, .. } = self.pulls.get(number - 1)?;
        let merged_at = merged.as_ref().map(|(_, time)| time);
        Some(host.pick(
            json!({"number": number, "head": {"sha": commit}, "base": {"ref": "main"}, "merged_at": merged_at}),
            json!({"iid": number, "sha": commit, "target_branch": "main", "merged_at": merged_at}),
        ))
    }

    fn posts_as_json(&self, host: Host, pull: Option<usize>) -> Value {
        let (id, body) =
            if pull.is_some() { ("id", "body") } else { host.pick(("number", "body"), ("iid", "description")) };
        let (user, name) = host.pick(("user", "login"), ("author", "username"));
        let posts = (1..).zip(&self.posts).filter(|(_, post)| post.pull == pull && post.is_open);
        posts
            .map(|(at, it)| json!({id: at, body: it.text, user: {name: it.author}, "updated_at": it.updated_at}))
            .collect()
    }

    /// Creates or changes a post. `None` if the code host would refuse.
    fn write(&mut self, host: Host, pull: Option<usize>, id: Option<&str>, body: &Value) -> Option<Value> {
        let text = body[if pull.is_none() && host == Host::GitLab { "description" } else { "body" }].as_str();
        if text.is_some_and(|text| text.chars().count() > host.pick(65_536, 1_000_000)) {
            return None;
        }
        let Some(id) = id else {
            self.post(pull, host.bot(), text.filter(|_| pull.is_some() || body["title"].is_string())?);
            return Some(json!({}));
        };
        let now = self.now();
        let post = self.posts.get_mut(id.parse::<usize>().ok()? - 1)?;
        (post.text, post.updated_at) = (text.unwrap_or(&post.text).to_owned(), now);
        post.is_open &= host.pick(body["state"] != "closed", body["state_event"] != "close");
        Some(json!({}))
    }

    fn answer(&mut self, host: Host, method: &str, path: &str, body: &Value) -> Option<Value> {
        use Host::{GitHub, GitLab};
        if (host, path) == (GitLab, "/api/v4/user") {
            return Some(json!({"username": host.bot()}));
        }
        let path: Vec<&str> =
            path.strip_prefix(host.pick("/repos/shop/cluster/", "/api/v4/projects/7/"))?.split('/').collect();
        match (host, method, &path[..]) {
            (GitHub, "GET", ["pulls", number]) | (GitLab, "GET", ["merge_requests", number]) => {
                self.pull_as_json(host, number.parse().ok()?)
            }
            (GitHub, "GET", ["commits", commit, "pulls"])
            | (GitLab, "GET", ["repository", "commits", commit, "merge_requests"]) => {
                let has_it = |pull: &Pull| pull.merged.as_ref().is_some_and(|(own, _)| own == commit);
                (1..)
                    .zip(&self.pulls)
                    .filter(|(_, pull)| has_it(pull))
                    .map(|(at, _)| self.pull_as_json(host, at))
                    .collect()
            }
            (GitHub, _, ["issues", number, "comments"]) | (GitLab, _, ["merge_requests", number, "notes"]) => {
                let pull = Some(number.parse().ok()?);
                if method == "GET" { Some(self.posts_as_json(host, pull)) } else { self.write(host, pull, None, body) }
            }
            (GitHub, "PATCH", ["issues", "comments", id]) | (GitLab, "PUT", ["merge_requests", _, "notes", id]) => {
                self.write(host, Some(0), Some(id), body)
            }
            (_, "GET", ["issues"]) => Some(self.posts_as_json(host, None)),
            (_, "POST", ["issues"]) => self.write(host, None, None, body),
            (GitHub, "PATCH", ["issues", id]) | (GitLab, "PUT", ["issues", id]) => {
                self.write(host, None, Some(id), body)
            }
            _ => None,
        }
    }
}

pub(crate) struct Server {
    pub(crate) url: String,
    state: Arc<Mutex<State>>,
}

impl Server {
    pub(crate) fn start(host: Host) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let server = Self { url: format!("http://{}", listener.local_addr().unwrap()), state: Arc::default() };
        let (url, state) = (server.url.clone(), server.state.clone());
        thread::spawn(move || listener.incoming().flatten().for_each(|stream| _ = serve(host, &url, &state, &stream)));
        server
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }
}

/// Answers one request. gh sends it as to a proxy, with the whole URL.
fn serve(host: Host, url: &str, state: &Mutex<State>, mut stream: &TcpStream) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> = reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let headers: BTreeMap<String, &str> = head
        .iter()
        .filter_map(|line| line.split_once(": "))
        .map(|(name, value)| (name.to_lowercase(), value))
        .collect();
    let body = read_body(&mut reader, &headers)?;
    let [method, target, _] = head.first()?.split(' ').collect::<Vec<_>>()[..] else { return None };
    let target = target.strip_prefix("http://").map_or(Some(target), |rest| Some(&rest[rest.find('/')?..]))?;
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let is_allowed =
        ["authorization", "private-token"].iter().any(|name| headers.get(*name).is_some_and(|it| it.ends_with(TOKEN)));
    let is_json = headers.get("content-type").is_some_and(|kind| kind.starts_with("application/json"));
    let body = serde_json::from_slice(&body).ok().filter(|_| is_json).unwrap_or_default();
    let mut answer = is_allowed.then(|| state.lock().unwrap().answer(host, method, path, &body)).flatten();
    let mut link = String::new();
    if let Some(Value::Array(items)) = &mut answer {
        let page: usize = query.split('&').find_map(|part| part.strip_prefix("page=")?.parse().ok()).unwrap_or(1);
        if items.len() > page * PAGE {
            let server = host.pick("http://api.github.localhost", url);
            link = format!("Link: <{server}{path}?page={}>; rel=\"next\"\r\n", page + 1);
        }
        *items = items.iter().skip((page - 1) * PAGE).take(PAGE).cloned().collect();
    }
    let status = if answer.is_some() { "200 OK" } else { "404 Not Found" };
    let text = answer.unwrap_or_else(|| json!({"message": "Not Found"})).to_string();
    let head =
        format!("Content-Type: application/json\r\nContent-Length: {}\r\nConnection: close\r\n{link}", text.len());
    write!(stream, "HTTP/1.1 {status}\r\n{head}\r\n{text}").ok()
}

/// The real programs send their standard input in chunks.
fn read_body(reader: &mut BufReader<&TcpStream>, headers: &BTreeMap<String, &str>) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    if !headers.contains_key("transfer-encoding") {
        let length = headers.get("content-length").map_or(Some(0), |length| length.parse().ok())?;
        return reader.take(length).read_to_end(&mut body).ok().map(|_| body);
    }
    loop {
        let length = u64::from_str_radix(&reader.by_ref().lines().next()?.ok()?, 16).ok()?;
        reader.by_ref().take(length).read_to_end(&mut body).ok()?;
        reader.by_ref().lines().next()?.ok()?;
        if length == 0 {
            return Some(body);
        }
    }
}
