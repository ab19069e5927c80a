//! The examples for `oncall.command`, against mocks on loopback that enforce the documented rules of ntfy, Pushover and Twilio.

use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{env, fs, thread};

use base64ct::{Base64, Encoding as _};
use percent_encoding::percent_decode_str;

const NTFY_TOKEN: &str = "tk_0123456789abcdefghijklmnopqrs";
const PUSHOVER_TOKEN: &str = "a0123456789abcdefghijklmnopqrs";
const TWILIO_SID: &str = "AC0123456789abcdef0123456789abcdef";
const TWILIO_TOKEN: &str = "fedcba9876543210fedcba9876543210";
const LINK: &str = "https://chat.example/#ops/52";
/// A shell function for the settings file, which records the command line of curl before it runs the real one.
const RECORD_CURL: &str = r#"curl() { printf '%s ' "$@" >arguments; command curl "$@"; }"#;

/// Texts that curl, a shell, a form or XML could take for something else.
const TEXTS: [&str; 9] = [
    "disk 3 is full",
    "@directory",
    "<directory",
    "--output injected",
    "a&priority=-2&To=%2B15555550123+100%",
    "\" $(touch injected) `touch injected` \\n \\c %s\t'",
    "</Say><Dial>+15555550123</Dial><Say> &amp; ]]>",
    "{\"topic\":\"other\"} <b>größe</b> 😀",
    "END",
];

/// A request as a mock has read it. The names of its headers are in lower case.
#[derive(Debug)]
struct Request {
    line: String,
    headers: BTreeMap<String, String>,
    body: String,
}

impl Request {
    /// Reads a request, or returns `None` if the connection ends without one.
    fn read(stream: &TcpStream) -> Option<Self> {
        stream.set_read_timeout(Some(Duration::from_secs(60))).expect("the timeout is not zero");
        let mut reader = BufReader::new(stream);
        let mut head = reader.by_ref().lines().map(|line| line.expect("the head is text"));
        let line = head.next()?;
        let fields = head.take_while(|field| !field.is_empty()).map(|field| {
            let (name, value) = field.split_once(':').expect("a header has a colon");
            (name.to_ascii_lowercase(), value.trim().to_owned())
        });
        let headers: BTreeMap<_, _> = fields.collect();
        let mut body = String::new();
        let length = headers["content-length"].parse().expect("the length is a number");
        reader.take(length).read_to_string(&mut body).expect("the body is UTF-8");
        Some(Self { line, headers, body })
    }

    fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }

    /// Decodes the body as a form in which no field is repeated.
    fn form(&self) -> Result<BTreeMap<String, String>, &'static str> {
        require(self.header("content-type") == "application/x-www-form-urlencoded", "the body is not a form")?;
        let decode = |text: &str| percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into_owned();
        let mut form = BTreeMap::new();
        for field in self.body.split('&') {
            let (name, value) = field.split_once('=').ok_or("a field has no value")?;
            require(form.insert(decode(name), decode(value)).is_none(), "a field is repeated")?;
        }
        Ok(form)
    }
}

fn require(condition: bool, reason: &'static str) -> Result<(), &'static str> {
    if condition { Ok(()) } else { Err(reason) }
}

/// What a service has agreed to deliver to a phone.
#[derive(Debug, PartialEq)]
struct Delivery {
    recipient: String,
    title: String,
    text: String,
    link: String,
}

/// An example script, and the mock of its service.
struct Service {
    script: &'static str,
    /// The topic, user key or phone number of each account in the tests.
    recipient: &'static str,
    /// Accepts a request, or gives the reason for refusing it.
    mock: fn(&Request) -> Result<Delivery, &'static str>,
}

const NTFY: Service = Service { script: "page-ntfy.sh", recipient: "secret-topic_7", mock: ntfy };
const PUSHOVER: Service =
    Service { script: "page-pushover.sh", recipient: "u0123456789abcdefghijklmnopqrs", mock: pushover };
const TWILIO: Service = Service { script: "page-twilio.sh", recipient: "+15555550100", mock: twilio };
const SERVICES: [Service; 3] = [NTFY, PUSHOVER, TWILIO];

/// The rules are from docs.ntfy.sh/publish. A body above 4,096 bytes would become an attachment.
fn ntfy(request: &Request) -> Result<Delivery, &'static str> {
    let topic = request.line.strip_prefix("POST /").and_then(|rest| rest.strip_suffix(" HTTP/1.1")).unwrap_or_default();
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-_".contains(&byte);
    require((1..=64).contains(&topic.len()) && topic.bytes().all(is_allowed), "there is no such topic")?;
    require(request.header("authorization") == format!("Bearer {NTFY_TOKEN}"), "the token is wrong")?;
    require(["5", "max", "urgent"].contains(&request.header("priority")), "the priority is not the highest")?;
    require(request.header("click").is_empty(), "a click leaves the alarm sounding")?;
    require(request.body.len() <= 4096, "the message is too long")?;
    let title = request.header("title").strip_prefix("=?UTF-8?B?").and_then(|rest| rest.strip_suffix("?="));
    let title = title.and_then(|encoded| String::from_utf8(Base64::decode_vec(encoded).ok()?).ok());
    Ok(Delivery {
        recipient: topic.to_owned(),
        title: title.ok_or("the title is not encoded as in RFC 2047")?,
        text: request.body.clone(),
        link: request.header("actions").strip_prefix("view, Open, ").unwrap_or_default().to_owned(),
    })
}

/// The rules are from pushover.net/api.
fn pushover(request: &Request) -> Result<Delivery, &'static str> {
    require(request.line == "POST /1/messages.json HTTP/1.1", "there is no such resource")?;
    let form = request.form()?;
    let field = |name: &str| form.get(name).cloned().unwrap_or_default();
    let user = field("user");
    require(field("token") == PUSHOVER_TOKEN, "the token is wrong")?;
    require(user.len() == 30 && user.bytes().all(|byte| byte.is_ascii_alphanumeric()), "the user key is invalid")?;
    require(field("priority") == "2" && field("html").is_empty(), "this is not an emergency in plain text")?;
    require(field("retry").parse().is_ok_and(|seconds: u32| seconds >= 30), "retry must be 30 or more")?;
    require(field("expire").parse().is_ok_and(|seconds: u32| seconds <= 10_800), "expire must be at most 10800")?;
    require(!field("message").trim().is_empty(), "the message is blank")?;
    for (name, limit) in [("message", 1024), ("title", 250), ("url", 512)] {
        require(field(name).chars().count() <= limit, "a field is too long")?;
    }
    Ok(Delivery { recipient: user, title: field("title"), text: field("message"), link: field("url") })
}

/// The rules are from twilio.com/docs: the Call resource, the verb `<Say>`, and the error 32018.
fn twilio(request: &Request) -> Result<Delivery, &'static str> {
    let resource = format!("POST /2010-04-01/Accounts/{TWILIO_SID}/Calls.json HTTP/1.1");
    require(request.line == resource, "there is no such resource")?;
    let login = Base64::encode_string(format!("{TWILIO_SID}:{TWILIO_TOKEN}").as_bytes());
    require(request.header("authorization") == format!("Basic {login}"), "the token is wrong")?;
    let form = request.form()?;
    let field = |name: &str| form.get(name).cloned().unwrap_or_default();
    for number in [field("From"), field("To")] {
        let digits = number.strip_prefix('+').unwrap_or_default();
        require(digits.len() <= 15 && digits.parse::<u64>().is_ok(), "a number is not in the format E.164")?;
    }
    let twiml = field("Twiml");
    require(twiml.chars().count() <= 4000, "the TwiML is too long")?;
    let speech = twiml.strip_prefix("<Response><Say loop=\"3\">").and_then(|it| it.strip_suffix("</Say></Response>"));
    let speech = speech.ok_or("the TwiML is not one <Say>")?;
    let is_entity = |rest: &str| ["amp;", "lt;", "gt;"].iter().any(|entity| rest.starts_with(entity));
    let is_text = !speech.contains(['<', '>', '\u{fffe}', '\u{ffff}']) && speech.split('&').skip(1).all(is_entity);
    require(is_text, "the speech is not plain text in XML")?;
    let speech = speech.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
    let (title, text) = speech.split_once(". ").ok_or("the speech has no opening")?;
    Ok(Delivery { recipient: field("To"), title: title.to_owned(), text: text.to_owned(), link: String::new() })
}

/// The inputs of one run of a script.
#[derive(Clone, Copy)]
struct Run<'a> {
    account: &'a str,
    room: &'a str,
    count: &'a str,
    link: &'a str,
    text: &'a str,
    /// Lines that are appended to the valid settings.
    settings: &'a str,
    /// The list of accounts, in which `VALUE` stands for the service's recipient.
    directory: &'a str,
    /// Whether both files have a byte order mark and CRLF line ends.
    is_from_windows: bool,
    /// The status with which the mock answers a valid request.
    status: u16,
    answer: &'a str,
}

const USUAL: Run<'_> = Run {
    account: "anna",
    room: "#ops",
    count: "1",
    link: LINK,
    text: "disk 3 is full",
    settings: "",
    directory: "# The team\nother wrong\n10 VALUE\nanna VALUE\n-v VALUE\n../a/b VALUE\njürgen VALUE\nblank\n",
    is_from_windows: false,
    status: 200,
    answer: "{}",
};

/// The results of one run of a script.
#[derive(Debug)]
struct Outcome {
    /// What the service has accepted, or the script's standard error if it has failed.
    result: Result<Delivery, String>,
    exit_code: Option<i32>,
    /// The command line of curl, which is empty if it was not run.
    curl_arguments: String,
}

/// Answers one request. Returns what was delivered.
fn serve(listener: &TcpListener, service: &Service, run: Run<'_>) -> Option<Delivery> {
    let (mut stream, _) = listener.accept().expect("the test connects if the script does not");
    let verdict = (service.mock)(&Request::read(&stream)?);
    let (status, body) = verdict.as_ref().map_or_else(|reason| (400, *reason), |_| (run.status, run.answer));
    write!(stream, "HTTP/1.1 {status} Status\r\nContent-Length: {}\r\n\r\n{body}", body.len()).expect("curl waits");
    verdict.ok()
}

fn page(service: &Service, run: Run<'_>) -> Outcome {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let folder = folder.path();
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let settings = format!(
        "NTFY=http://{address}/ PUSHOVER_API=http://{address} TWILIO_API=http://{address}\n\
         TOPICS=directory PUSHOVER_USERS=directory PHONES=directory\n\
         NTFY_TOKEN={NTFY_TOKEN} PUSHOVER_TOKEN={PUSHOVER_TOKEN}\n\
         TWILIO_ACCOUNT_SID={TWILIO_SID} TWILIO_AUTH_TOKEN={TWILIO_TOKEN} TWILIO_FROM=+15555550199\n\
         {RECORD_CURL}\n{}\n",
        run.settings
    );
    for (name, text) in [("oncall.env", settings), ("directory", run.directory.replace("VALUE", service.recipient))] {
        let text = if run.is_from_windows { format!("\u{feff}{}", text.replace('\n', "\r\n")) } else { text };
        fs::write(folder.join(name), text).expect("written");
    }
    fs::write(folder.join("text"), run.text).expect("written");

    let mut command = Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join("examples").join(service.script));
    command.args([run.account, run.room, "52", run.count, run.link]).current_dir(folder);
    command.stdin(Stdio::from(fs::File::open(folder.join("text")).expect("it was written")));
    command.env_clear().env("ONCALL_ENV", folder.join("oncall.env"));
    command.env("PATH", env::var("PATH").expect("it is set"));
    let (output, delivery) = thread::scope(|scope| {
        let mock = scope.spawn(|| serve(&listener, service, run));
        let output = command.output();
        // This ends the mock if the script has sent nothing.
        drop(TcpStream::connect(address));
        (output.expect("the script runs"), mock.join().expect("the mock can read the request"))
    });
    assert!(!folder.join("injected").exists(), "{} has executed {:?}", service.script, run.text);
    let result = if output.status.success() {
        Ok(delivery.expect("a script succeeds only if the page was accepted"))
    } else {
        Err(String::from_utf8_lossy(&output.stderr).into_owned())
    };
    Outcome {
        result,
        exit_code: output.status.code(),
        curl_arguments: fs::read_to_string(folder.join("arguments")).unwrap_or_default(),
    }
}

#[track_caller]
fn delivered(service: &Service, run: Run<'_>) -> Delivery {
    page(service, run).result.expect(service.script)
}

#[test]
#[ignore = "needs curl"]
fn a_page_names_the_room_and_the_number_of_incidents() {
    let room = "#größe<&\"=@/a";
    for (service, one, many, link) in [
        (NTFY, "Incident 52 in #ops", "7 incidents in #größe<&\"=@/a", LINK),
        (PUSHOVER, "Incident 52 in #ops", "7 incidents in #größe<&\"=@/a", LINK),
        (TWILIO, "Incident in ops", "7 incidents in größe<&\"=@/a", ""),
    ] {
        let expected = |title: &str, link: &str| Delivery {
            recipient: service.recipient.to_owned(),
            title: title.to_owned(),
            text: USUAL.text.to_owned(),
            link: link.to_owned(),
        };
        assert_eq!(delivered(&service, USUAL), expected(one, link));
        assert_eq!(delivered(&service, Run { room, count: "7", link: "", ..USUAL }), expected(many, ""));
    }
}

#[test]
#[ignore = "needs curl"]
fn the_text_of_an_alert_stays_text() {
    let longest = ["😀".repeat(300), "&".repeat(300)];
    for service in &SERVICES {
        for text in TEXTS.into_iter().chain(longest.iter().map(String::as_str)) {
            assert_eq!(delivered(service, Run { text, ..USUAL }).text, text, "{}", service.script);
        }
    }
    for (service, text, expected) in [
        (NTFY, "one\u{2028}two", "one\ntwo"),
        (PUSHOVER, "one\u{2028}two", "one\ntwo"),
        (PUSHOVER, " \u{2028} ", "Incident 52 in #ops"),
        (TWILIO, "one\u{2028}two\u{fffe}\u{ffff}", "one. two"),
    ] {
        assert_eq!(delivered(&service, Run { text, ..USUAL }).text, expected, "{}", service.script);
    }
}

#[test]
#[ignore = "needs curl"]
fn only_an_account_with_an_entry_of_its_own_is_paged() {
    for service in &SERVICES {
        for account in ["10", "-v", "../a/b", "jürgen"] {
            assert_eq!(delivered(service, Run { account, ..USUAL }).recipient, service.recipient, "{account}");
        }
        for account in ["bob", "blank", "ann", "1e1", "a.na", r"ann\141"] {
            let Outcome { result, exit_code, curl_arguments } = page(service, Run { account, ..USUAL });
            let why = result.expect_err(account);
            assert!(why.starts_with(&format!("{account} has no ")) && why.ends_with(" in directory\n"), "{why}");
            assert_eq!((exit_code, curl_arguments.as_str()), (Some(67), ""));
        }
    }
}

#[test]
#[ignore = "needs curl"]
fn files_from_windows_and_names_with_capitals_work() {
    let directory = "anna VALUE\nBob VALUE\nCarol wrong\ncarol VALUE\n";
    for service in &SERVICES {
        for account in ["anna", "bob", "carol"] {
            let run = Run { account, directory, is_from_windows: true, ..USUAL };
            assert_eq!(delivered(service, run).recipient, service.recipient, "{account}");
        }
    }
}

#[test]
#[ignore = "needs curl"]
fn a_phone_number_may_have_separators() {
    for directory in ["anna +1 555-555-0100", "anna\t+1 (555) 555.0100 # since 2020"] {
        assert_eq!(delivered(&TWILIO, Run { directory, ..USUAL }).recipient, "+15555550100");
    }
    for directory in ["anna 555-555-0100", "anna +44 (0)20 7946 0000", "anna +1 555-555-0100 x12"] {
        let Outcome { exit_code, curl_arguments, .. } = page(&TWILIO, Run { directory, ..USUAL });
        assert_eq!((exit_code, curl_arguments.as_str()), (Some(1), ""), "{directory}");
    }
}

#[test]
#[ignore = "needs curl"]
fn the_command_line_of_curl_has_a_time_limit_and_neither_secrets_nor_the_text() {
    for service in &SERVICES {
        let Outcome { curl_arguments, .. } = page(service, USUAL);
        assert!(curl_arguments.contains(" --connect-timeout 7 --max-time 25 "), "{curl_arguments}");
        for secret in [NTFY_TOKEN, PUSHOVER_TOKEN, TWILIO_TOKEN, service.recipient, USUAL.text] {
            assert!(!curl_arguments.contains(secret), "{curl_arguments}");
        }
    }
}

#[test]
#[ignore = "needs curl"]
fn a_page_that_is_not_accepted_fails_with_the_cause() {
    let failure = |service, run| {
        let Outcome { result, exit_code, .. } = page(service, run);
        assert!(matches!(exit_code, Some(1 | 2)), "{exit_code:?}: {result:?}");
        result.expect_err("it fails")
    };
    for service in &SERVICES {
        for status in [301, 429, 500] {
            let why = failure(service, Run { status, ..USUAL });
            assert!(why.ends_with(&format!("(status {status})\n")), "{why}");
        }
        let why = failure(service, Run { settings: "NTFY_TOKEN=x PUSHOVER_TOKEN=x TWILIO_AUTH_TOKEN=x", ..USUAL });
        assert!(why.ends_with(": the token is wrong (status 400)\n"), "{why}");
        let why = failure(service, Run { settings: "TOPICS=absent PUSHOVER_USERS=absent PHONES=absent", ..USUAL });
        assert!(why.contains("absent"), "{why}");
    }
    for (service, name) in [(&PUSHOVER, "PUSHOVER_TOKEN"), (&TWILIO, "TWILIO_FROM")] {
        let why = failure(service, Run { settings: "unset PUSHOVER_TOKEN TWILIO_FROM", ..USUAL });
        assert!(why.contains(name) && why.ends_with("/oncall.env\n"), "{why}");
    }
    assert!(failure(&TWILIO, Run { account: "other", ..USUAL }).contains("must be a + and digits"));
}

#[test]
fn a_pushover_user_without_a_device_is_a_failure() {
    let answer = r#"{"info":"no active devices to send to","status":1}"#;
    let outcome = page(&PUSHOVER, Run { answer, ..USUAL });
    assert!(outcome.result.is_err_and(|error| error.contains("anna has no active device")));
}
