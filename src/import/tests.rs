//! Tests of the three formats, and of the text that an import writes.

use super::*;

const OPENTOFU: &str = include_str!("../../fixtures/import/opentofu.json");
const ANSIBLE: &str = include_str!("../../fixtures/import/ansible.json");

const SHEET: &str = "name,role,address,port\nmain-1,main,192.0.2.101,2222\nwork-1,work,192.0.2.111,\n";
const TABLES: &str = "[nodes.main-1]\nrole = \"main\"\naddress = \"192.0.2.101\"\n\n[nodes.main-1.ssh]\nport = 2222\n\n\
                      [nodes.work-1]\nrole = \"work\"\naddress = \"192.0.2.111\"\n";

fn dns(host: &str) -> Vec<Ipv4Addr> {
    let numbers: &[u8] = match host {
        "one.example.org" => &[1, 1],
        "two.example.org" => &[1, 2],
        _ => &[],
    };
    numbers.iter().map(|number| Ipv4Addr::new(192, 0, 2, *number)).collect()
}

/// Imports twice. The second import must change nothing.
#[track_caller]
fn merged(file: &str, input: impl AsRef<[u8]>) -> (String, Imported) {
    let (text, imported) = edit::merge(file, read(input.as_ref()).unwrap(), &dns).unwrap();
    let (again, second) = edit::merge(&text, read(input.as_ref()).unwrap(), &|_| Vec::new()).unwrap();
    assert_eq!(again, text);
    assert!(!second.has_changes(), "{second:?}");
    (text, imported)
}

#[track_caller]
fn refusal(input: &str) -> String {
    read(input.as_bytes()).and_then(|inventory| edit::merge("", inventory, &dns)).unwrap_err().to_string()
}

#[test]
fn sheets_are_read_as_spreadsheets_save_them() {
    let utf16: Vec<u8> =
        format!("\u{feff}{}", SHEET.replace(',', "\t")).encode_utf16().flat_map(u16::to_le_bytes).collect();
    let sheets: [&[u8]; 8] = [
        SHEET.as_bytes(),
        &utf16,
        b"\xef\xbb\xbfsep=;\r\nName;Role;IP Address;SSH port\r\nWork_1;Worker;192.0.2.111/24;-\r\nMAIN-1;Control Plane;192.0.2.101;2 222\r\n",
        b"\xd1\xe5\xf0\xe2\xe5\xf0\xfb;;\n;;;\n;Host;Role;IP;Port;\xc7\xe0\xeb\n;main-1;master;192.0.2.101\xa0;2222,00;\xe0\n;work-1;node;192.0.2.111\n",
        b"name,role,address,port\rmain-1,main,192.0.2.101,\"2,222\"\r\rwork-1,work,192.0.2.111\r,,,\rTotal: 2\r",
        b"name, role, address, port\n\"main-1\", \"main\", =\"192.0.2.101\", '2222\n# spare\nname, role, address, port\nwork-1, work, 192.0.2.111",
        b"host,name,role,address,port\nkvm-1,main-1.example.org,main,192.0.2.101,2222\nkvm-2,work-1,work,192.0.2.111,\n",
        b"name,role,address,port\nmain-1,main,192.0.2.101,2222\nwork-1,work,192.0.2.111,\nwork-1,work,192.0.2.111,\n",
    ];
    for sheet in sheets {
        assert_eq!(merged("", sheet).0, TABLES, "{}", String::from_utf8_lossy(sheet));
    }
}

#[test]
fn what_is_left_out_of_a_sheet_is_named() {
    let (text, imported) =
        merged("", "name,role,ip,rack,hypervisor\n\ndb,database,192.0.2.5,b,\nw,work,192.0.2.6,b,kvm-1\n");
    assert_eq!(text, "[nodes.w]\nrole = \"work\"\naddress = \"192.0.2.6\"\n");
    let role = "line 3 is left out: its role `database` is neither `main` nor `work`";
    assert_eq!(imported.notes, ["not imported: rack", role, "not imported with `kind = \"ssh\"`: vm.host"]);
}

#[test]
fn a_cluster_on_hypervisors_gets_the_places_of_its_machines() {
    let (text, _) =
        merged("[environment]\nkind = \"proxmox\"\n", "name,role,ip,hypervisor,VM ID\nw,work,192.0.2.6,pve1,211\n");
    assert!(text.ends_with("[nodes.w.vm]\nhost = \"pve1\"\nid = 211\n"), "{text}");
}

#[test]
fn unclear_inputs_are_refused_with_their_place() {
    let cases = [
        (" \n", "it is empty"),
        ("{}", "it lists no node"),
        ("name,role,address\n", "it lists no node"),
        ("[kube_node]\nnode1\n", "it is not JSON"),
        ("main-1,main,192.0.2.1\n", "has no row of headings"),
        ("name,role,ip,IP\na,main,192.0.2.1,192.0.2.2\n", "two columns are called `IP`"),
        ("name,role,ip\na,main,192.0.2.1\n\nA,main,192.0.2.2\n", "line 2 and line 4 are both the node a"),
        ("name,role,ip\na,main,192.000.002.001\n", "line 2: `192.000.002.001` is not one IPv4 address"),
        ("name,role,ip\na,main,192.0.2.1\nb,,192.0.2.2\n", "line 3 has no role"),
        ("name,role,ip\na,main,\n", "line 2 has no address"),
        ("name,role,ip\n,main,192.0.2.1\n", "line 2 has no name"),
        ("name,role,ip\nm\u{430}in,main,192.0.2.1\n", "type `a` instead"),
        ("name,role,ip,port\na,main,192.0.2.1,22.5\n", "`22.5` is not a whole number"),
        (r#"{"a":{"type":"string","value":""},"b":{"type":"string","value":""}}"#, "several outputs: a, b"),
        (r#"{"a":{"role":"main","ip":["192.0.2.1","192.0.2.2"]}}"#, "is not one IPv4 address"),
        (r#"{"_meta":{},"kube_node":{"hosts":["two.example.org"]}}"#, "DNS has several for two.example.org"),
        (r#"{"_meta":{},"kube_node":{"hosts":["a"],"vars":{"ip":1}}}"#, "its groups have variables"),
        (
            r#"{"_meta":{"hostvars":{"a":{"ip":"{{ b }}","ansible_host":"192.0.2.1"}}},"kube_node":{"hosts":["a"]}}"#,
            "a template",
        ),
    ];
    for (input, wanted) in cases {
        assert!(refusal(input).contains(wanted), "{input}: {}", refusal(input));
    }
}

#[test]
fn secrets_are_refused_without_being_shown() {
    for input in [
        "name,role,ip,bmc password\na,main,192.0.2.1,hunter2\n",
        "name,role,ip,identity\na,main,192.0.2.1,\"x\nhunter2\"\n",
    ] {
        assert!(refusal(input).starts_with("line 2: ") && !refusal(input).contains("hunter2"), "{}", refusal(input));
    }
}

#[test]
fn opentofu_gives_the_same_nodes_with_and_without_the_name_of_the_output() {
    let all: Value = serde_json::from_str(OPENTOFU).unwrap();
    let (text, imported) = merged("", OPENTOFU);
    assert_eq!(merged("", all["fmp_nodes"]["value"].to_string()).0, text);
    assert_eq!((imported.added.len(), imported.notes), (7, Vec::new()));
    assert!(
        text.ends_with("role = \"work\"\naddress = \"192.0.2.114\"\n\n[nodes.work-4.ssh]\nuser = \"admin\"\n"),
        "{text}"
    );
    let list = r#"[{"name":"work-1","role":"work","ip":"192.0.2.111","port":null},
                   {"name":"main-1","role":"main","ip":"192.0.2.101","port":2222}]"#;
    assert_eq!(merged("", list).0, TABLES);
}

#[test]
fn the_groups_of_kubespray_give_the_roles() {
    let (text, imported) = merged("", ANSIBLE);
    let added: Vec<&str> = imported.added.iter().map(NodeName::as_str).collect();
    assert_eq!(added, ["cp-1", "cp-2", "cp-3", "node-192-0-2-112", "gpu-1"]);
    let both = "[nodes.cp-3]\nrole = \"main\"\naddress = \"192.0.2.103\"\nworkloads = true\n\n\
                [nodes.cp-3.ssh]\nhost = \"203.0.113.13\"\nuser = \"admin\"\njump = \"admin@203.0.113.1\"\n";
    let nested = "[nodes.gpu-1]\nrole = \"work\"\naddress = \"192.0.2.111\"\n\n[nodes.gpu-1.ssh]\nport = 2222\n";
    assert!(text.contains(both) && text.contains(nested) && text.matches("workloads").count() == 1, "{text}");
    assert!(!text.contains("not-for-cluster-toml") && !text.contains("{{"), "{text}");
    let [other, template] = &imported.notes[..] else { panic!("{:?}", imported.notes) };
    assert!(other.ends_with(": mail") && template.ends_with(": ansible_ssh_private_key_file"), "{:?}", imported.notes);
}

#[test]
fn a_new_host_without_an_address_gets_the_one_in_dns() {
    let (text, imported) = merged("", r#"{"_meta":{"hostvars":{}},"workers":{"hosts":["one.example.org"]}}"#);
    assert_eq!(
        text,
        "[nodes.one]\nrole = \"work\"\naddress = \"192.0.2.1\"\n\n[nodes.one.ssh]\nhost = \"one.example.org\"\n"
    );
    assert_eq!(imported.notes, ["one has the address that DNS gave for one.example.org: 192.0.2.1"]);
}

#[test]
fn comments_and_other_keys_stay_and_new_tables_follow_the_nodes() {
    let file = "# ours\n[nodes.work-1] # rack b\n# reserved\naddress   = '192.0.2.9'  # by DHCP\nrole = 'work'\ngroup = \"gpu\"\n\n\
                [nodes.work-9]\nrole = \"work\"\n\n# last\n[backup]\n";
    let (text, imported) = merged(file, SHEET);
    let main = &TABLES[..TABLES.find("[nodes.work-1]").unwrap()];
    assert_eq!(text, file.replace("'192.0.2.9'", "\"192.0.2.111\"").replace("# last", &format!("{main}# last")));
    assert_eq!(imported.changed, ["work-1: address = \"192.0.2.111\", was '192.0.2.9'"]);
    assert_eq!(imported.missing, ["work-9"]);
}

#[test]
fn nodes_in_inline_tables_and_dotted_keys_are_changed_in_place() {
    let values = |text: &str| text.parse::<toml::Table>().unwrap();
    for file in [
        "[nodes]\nmain-1 = { role = \"main\", address = \"192.0.2.1\" }\n",
        "[nodes]\nmain-1.role = \"main\"\nmain-1.ssh.port = 22\n",
        "nodes = { main-1 = { role = \"main\" } }\n",
        "[nodes.main-1.ssh]\nport = 22\n",
    ] {
        assert_eq!(values(&merged(file, SHEET).0), values(TABLES), "{file}");
    }
}

#[test]
fn a_retired_node_does_not_come_back() {
    let (text, imported) = merged("[retired.work-1]\nrole = \"work\"\naddress = \"192.0.2.111\"\n", SHEET);
    assert!(!text.contains("[nodes.work-1]"), "{text}");
    assert_eq!(imported.notes, ["work-1 is retired, and stays so"]);
}

#[test]
fn examples_are_replaced_only_while_they_are_unchanged() {
    let examples = crate::init::example_nodes();
    assert_eq!(merged(&format!("# before\n{examples}\n# after\n"), SHEET).0, format!("# before\n{TABLES}\n# after\n"));
    for edited in
        [examples.replace("2.24", "2.25"), format!("{examples}group = \"gpu\"\n"), format!("{examples}[nodes.a]\n")]
    {
        assert!(merged(&edited, SHEET).1.missing.contains(&"work-4".to_owned()), "{edited}");
    }
}
