"""The commands that record.py records, for each of its records. The tests take them from the records instead.

`{a,b}` stands for one command with a and one with b, as in a shell. ` +` at the end also runs the command with `--json`.
"""
import functools
import re

from hosts import Host

FLEET, DOCKER, STORE = "{faering fleet,fleetctl}", "{faering containers,docker}", "{faering store,etcdctl}"
LISTINGS = f"""
faering status {{,--check}} +
faering {{events,app list,entrance list,entrance show,machine list,notify list,volume list,volume copies,files list,registry list}} +
faering {{cluster status,cluster network,offsite show,offsite list,cert list,store health,store member list}} +
faering {{entrance list,machine list,notify list,volume list,volume copies,files list,registry list}} --no-legend
faering entrance local-ca
faering app {{ps,versions,diff,logs}} shop
{FLEET} {{list-units,list-unit-files,list-machines}} +
{FLEET} {{list-units,list-unit-files}} --no-legend
{FLEET} {{status,cat,explain,journal}} web@1.service
{FLEET} {{top --interval 1,rebalance --dry-run,whatif any-1}} +
{STORE} {{ls,get /app/plain,user list,role list}}
etcdctl {{cluster-health,member list}}
"""
ENGINE = f"{DOCKER} {{ps,ps -a,ps -q,images,network ls,volume ls,stats --no-stream,system df,version}}"
RECORDS = {
    "no-cluster": f"""{ENGINE}
        faering {{status,status --check,cluster status,machine list,cert list,app list}} +
        faering {{context list,local status,host status,boot status}} +
        faering {{local status --check,local status --no-legend,host identity,machine console,--context nothing status}}
        {{faering,faering fleet,faering store,faering containers,fleetctl,etcdctl,docker}} --version""",
    "empty": f"""{LISTINGS}{ENGINE}
        faering {{status,events,app list,entrance list,entrance show,machine list,notify list,volume list,volume copies,files list,registry list}} -o json
        faering {{cluster status,cluster network,offsite show,cert list,context list,local status,host status,boot status}} -o json""",
    "no-fleet": LISTINGS,
    "no-store": LISTINGS,
    "status": """
        faering status {,--check,--all,--json,--check --json}
        faering status --no-legend
        faering --context prod status""",
    "machines": """
        faering machine {list,ls} +
        faering machine {list --no-legend,console}
        faering machine {drain,cordon,uncordon} {h1,h2,nothing} --dry-run""",
    "cluster": """
        faering {cluster status,cluster network,cert list,context list,host status,boot status,local status} +
        faering {cluster secure --look,host identity}
        faering --context prod {machine list,app list,volume list,cluster status,fleet list-units,store ls /app,containers ps}
        faering restore --check --passphrase-file {passphrase,door} cluster.backup
        faering boot {validate,plan} {cloud-config.yml,faulty.yml,nothing.yml}
        faering boot plan cloud-config.yml --json""",
    "events": """
        faering events -n 1000
        faering events {shop,door.service,broken.service,shop_rows,h2,nothing} +
        faering events --since 2026-06-01 web@1.service""",
    "applications": """
        faering app {list,ls,ps shop,versions shop,diff shop,diff shop 2 1,diff shop 1 1,diff shop 7} +
        faering app {ps,versions,diff,logs} nothing +
        faering app logs shop {db,nothing,web --instance 1 -n 5} {,-o cat,-o short-iso,--json}
        faering app {stop,start,restart,rollback} {shop,nothing} --dry-run
        faering app scale shop {web=0,web=2,nothing=1} --dry-run""",
    "deploy": """
        faering deploy --print {shop/compose.yaml,nothing.yaml,-f shop/compose.yaml -f shop/next.yaml,--name other shop/compose.yaml}
        faering deploy shop/compose.yaml""",
    "entrance": """
        faering entrance {list,show} +
        faering entrance {list --no-legend,local-ca}""",
    "volumes": """
        faering volume {list,copies} {,--no-legend,--json}
        faering volume copies {shop_rows,/srv/notes,nothing} +""",
    "services": """
        faering {files list,registry list,notify list} {,--no-legend,--json}
        faering offsite show +
        faering offsite list {,--no-legend,--json,--cluster nothing,--env-file nothing.env}""",
    "fleet": f"""
        {FLEET} {{list-units,list-unit-files,list-machines}} {{,--no-legend,--full,-l,-o table}}
        {FLEET} list-units --fields unit,load,hash,machine,active,sub
        {FLEET} list-unit-files --fields unit,hash,dstate,state,target,tmachine,global,desc
        {FLEET} list-machines --fields machine,ip,metadata,state,hostname
        faering fleet ls
        {FLEET} cat {{web@.service,web@1,shop-web@1.service,nothing}}""",
    "fleet-json": "faering fleet {list-units,list-unit-files,list-machines} {--json,-o json}",
    "fleetctl-json": "fleetctl {list-units,list-unit-files,list-machines} {--json,-o json}",
    "fleet-units": f"""
        {FLEET} status {{web@1,web@2,everywhere,broken,nowhere,idle,loaded,notes,nothing,web@1 broken}}
        faering fleet status {{web@1,everywhere,broken,nowhere,nothing}} --json
        {FLEET} explain {{web@1,everywhere,nowhere,nothing}} +
        {FLEET} journal {{web@2,nothing,idle}} {{,-o cat,-o short-iso,--json}}
        faering fleet logs -n 5 web@2""",
    "fleet-previews": f"""
        {FLEET} top --sort unit --interval 1 {{,--units 2 --json}}
        {FLEET} lint {{new.service,faulty.service,nothing.service}} +
        {FLEET} plan {{new.service,--destroy web@2.service}} +
        {FLEET} whatif {{node-loss h2,drain h1,any-1,node-loss nothing}} +
        {FLEET} rebalance --dry-run +
        {FLEET} {{start idle,stop web@1,restart web@1,stop nothing}} --dry-run""",
    "store": f"""
        {STORE} {{,-o extended,-o json}} {{get /app/text,get /app,get /nothing,ls --sort /app,ls /nothing}}
        {STORE} ls --sort {{--recursive,-p,--recursive -p}} /app
        {STORE} {{member list,user list,user get anna,user get nothing,role list,role get reader,role get nothing}}
        faering store {{health,member list,user list,user get anna,role list,role get reader,ls --sort /app}} +
        faering store --no-legend {{health,member list}}
        etcdctl cluster-health""",
    "containers": f"""
        {DOCKER} ps -a -f status=exited -f name=exited {{,-q,--no-trunc,--no-legend,--size,--json,--format json}}
        {DOCKER} ps {{-f name=shop.db,-a -f label=x=y,-f name=nothing}}
        {DOCKER} images {{,-q,--no-trunc,--digests,--no-legend,--json,--format json,nothing}}
        {DOCKER} {{network ls,volume ls}} {{,-q,--json}}
        {DOCKER} {{history small:1,system df,stats --no-stream created}} +
        {DOCKER} {{logs,diff,port,top}} {{exited,nothing}}
        {DOCKER} {{info,version,history nothing,inspect nothing,network inspect nothing,volume inspect nothing}}""",
    "containers-inspect": f"{DOCKER} {{inspect exited,inspect small:1,network inspect apps,volume inspect kept}}",
}
# Mistakes that a verb's line in the help does not show.
MISTAKES = f"""
{{faering,faering app,faering volume,faering fleet,faering store,faering containers,fleetctl,etcdctl,docker}} no-such-verb
{FLEET} {{list-units,list-unit-files,list-machines}} {{--fields nothing,--fields=,--fields,-o yaml}}
faering {{status,events,app list,volume list,machine list,files list,notify list,offsite show,cert list}} {{-o yaml,-o}}
faering events {{--since never,-n many}}
{FLEET} top {{--interval 0.1,--sort nothing}}
{STORE} {{-o yaml ls,--timeout soon ls,set --ttl soon /x 1}}
{DOCKER} {{ps -n many,ps --format,run --memory much x}}
"""
# The release did not refuse these: most pass over a further argument.
NOT_REFUSED = f"""
{FLEET} {{list-units x,list-unit-files x,list-machines x,top x,rebalance x,ssh,fd-forward --no-such-option}}
{DOCKER} {{inspect,rmi,ps x,port x x,images x x,load x,events x,logout x x,prune x,df x,info x,version x}}
{DOCKER} {{network,volume}} {{ls x,create x x,prune x}}
{DOCKER} network {{connect,disconnect}} x x x
{STORE} {{health x,cluster-health x,mk x x x,set x x x,update x x x}}
{STORE} {{mkdir,rm,rmdir,get,ls,setdir,updatedir,watch}} x x
"""
# Verbs that were released and that the help leaves out.
UNLISTED = ["events", "entrance", "notify", "restore", "up", "down", "exec", "fleet list-machines", "fleet drain", "fleet cordon", "fleet uncordon",
            "cluster remove"]


def expand(line: str) -> list[str]:
    found = re.search(r"\{(.*?)\}", line)
    if found:
        return [one for choice in found[1].split(",") for one in expand(line[:found.start()] + choice + line[found.end():])]
    line = " ".join(line.split())
    return [line[:-2] + form for form in ("", " --json")] if line.endswith(" +") else [line]


def commands_of(text: str) -> list[str]:
    return list(dict.fromkeys(command for line in text.splitlines() if line.strip() for command in expand(line)))


@functools.cache
def walk_help(host: Host, words: tuple[str, ...]) -> dict[str, list[str] | None]:
    """The arguments of each verb below `words`, as its help shows them. A group has None."""
    text = host.run(*words, "--help").stdout
    if words == ("faering",):  # its commands may stand under several headings
        text = "\nCommands:\n" + "".join(re.findall(r"^  [a-z].*\n", text, re.M))
    if "\nCommands:\n" not in text:
        return {" ".join(words): text.splitlines()[0].partition("[OPTIONS]")[2].split()}
    found: dict[str, list[str] | None] = {" ".join(words): None}
    for row in re.findall(r"^  \S.*", text.partition("\nCommands:\n")[2].partition("\n\n")[0], re.M):
        verb, *rest = re.split(r"\s{2,}", row.strip())[0].split()
        if words[1:] != ("store",):
            found |= walk_help(host, (*words, verb))
        elif rest and rest[0].islower() and rest[0].isalpha():
            found |= {f"faering store {verb}": None, f"faering store {verb} {rest[0]}": rest[1:]}
        else:
            found[f"faering store {verb}"] = rest
    return found


def usage_commands(host: Host, program: str) -> list[str]:
    """For each verb of the program: its help, an unknown option, and too few and too many arguments if there can be such."""
    verbs: dict[str, list[str] | None] = {}
    for words in ["", *UNLISTED]:
        verbs |= walk_help(host, ("faering", *words.split()))
    for group, name in (("faering fleet", "fleetctl"), ("faering containers", "docker"), ("faering store", "etcdctl")):
        verbs |= {verb.replace(group, name).replace("etcdctl health", "etcdctl cluster-health"): arguments for verb, arguments in verbs.items()
                  if verb.startswith(group) and not re.match("faering store (discovery|import)", verb)}
    commands = []
    for verb, arguments in verbs.items():
        commands += [f"{verb} --no-such-option"]
        if verb.startswith("faering"):  # only this tells a verb from one that is gone; the old names' messages do it themselves
            commands += [f"{verb} --help"]
        if arguments is None:
            continue
        shown = " ".join(arguments)
        needed = re.sub(r"\[.*\]|--\S* \S+|--\S+|\|\S*", "", shown).split()
        commands += [verb + " x" * count for count in range(len(needed))]
        if not re.search(r"…|\.\.\.|COMMAND|OPTIONS", shown):
            commands.append(verb + " x" * (len(re.sub(r"--\S+( [A-Z]\S*)?", "", shown).split()) + 1))
    accepted = commands_of(NOT_REFUSED)
    return [command for command in commands + commands_of(MISTAKES) if command.split()[0] == program and command not in accepted]
