#!/usr/bin/python3
"""Compares core/protocol/schemas with Kafka's message definitions: schema_facts_test.py [FACTS_FOLDER | JAR...]

With a folder of those definitions (JSON arrays of messages), compares field by field and, if all match, writes a digest of each message to
verified_schemas.json. With Kafka's jars, does so only for the messages that have changed. Without arguments, checks that every message
still has its verified digest.

Names are compared as the C++ has them; versions only where a message has
them (a field of no valid version must not be there).
"""
import glob
import hashlib
import json
import os
import pathlib
import re
import sys
import zipfile

HERE = pathlib.Path(__file__).resolve().parent
PROTOCOL = HERE.parents[1] / 'core/protocol'
VERIFIED = HERE / 'verified_schemas.json'
OPEN = 1 << 15
KINDS = {'request': 'request', 'response': 'response', 'metadata': 'record', 'coordinator-key': 'key',
         'coordinator-value': 'value', 'data': 'message', 'header': 'message'}
LISTENERS = {'broker': 'broker', 'controller': 'controller', 'zkBroker': 'zookeeper_broker'}


def versions(text):
    if text in (None, 'none'):
        return None
    text = str(text)
    if text.endswith('+'):
        return int(text[:-1]), OPEN
    low, _, high = text.partition('-')
    return int(low), int(high or low)


class Comparison:
    def __init__(self, model):
        self.model, self.problems, self.fields = model, [], 0

    def same(self, where, what, ours, fact):
        if ours != fact:
            self.problems.append(f'{where}: {what} is {ours}, but in fact {fact}')

    def message(self, ours, fact):
        name = fact['name']
        valid = versions(fact['validVersions'])
        flexible = versions(fact['flexibleVersions'])
        self.same(name, 'kind', ours.kind, KINDS[fact['type']])
        self.same(name, 'key', ours.key, fact.get('apiKey'))
        self.same(name, 'versions', ours.versions, valid)
        self.same(name, 'first flexible version', ours.flexible, flexible and flexible[0])
        if fact['type'] == 'request':
            self.same(name, 'listeners', sorted(ours.api.listeners), sorted(LISTENERS[x] for x in fact['listeners']))
            self.same(name, 'instability', ours.api.unstable, bool(fact.get('latestVersionUnstable')))
        self.shared = {struct['name']: struct for struct in fact.get('commonStructs', [])}
        self.valid = valid
        self.struct(name, ours, fact['fields'], valid)

    def struct(self, where, ours, facts, within):
        present = []
        for fact in facts:
            if self.model.meet(versions(fact.get('versions') or fact.get('taggedVersions')), within):
                present.append(fact)
        self.same(where, 'fields', [field.name for field in ours.fields], [self.model.snake(fact['name']) for fact in present])
        for field, fact in zip(ours.fields, present):
            self.field(f'{where}.{fact["name"]}', field, fact, within)

    def field(self, where, ours, fact, within):
        self.fields += 1
        meet = self.model.meet
        present = meet(versions(fact.get('versions') or fact.get('taggedVersions')), within)
        nullable = versions(fact.get('nullableVersions'))
        tagged = versions(fact.get('taggedVersions'))
        self.same(where, 'versions', ours.versions, present)
        self.same(where, 'type', ('[]' if ours.is_array else '') + ours.type, fact['type'])
        self.same(where, 'nullable versions', ours.nullable, nullable and meet(nullable, present))
        self.same(where, 'tag', ours.tag, fact.get('tag'))
        self.same(where, 'tagged versions', ours.versions if ours.tag is not None else None, tagged and meet(tagged, present))
        self.same(where, 'ignorable', ours.ignorable, str(fact.get('ignorable')).lower() == 'true')
        self.same(where, 'inflexible', ours.inflexible, fact.get('flexibleVersions') == 'none')
        self.same(where, 'default', self.our_default(ours), self.fact_default(ours, fact.get('default')))
        if ours.struct:
            declared = fact if 'fields' in fact else self.shared[ours.type]
            carried = present if 'fields' in fact else meet(versions(declared['versions']), self.valid)
            self.same(where, 'versions of the struct', ours.struct.versions, carried)
            self.struct(where, ours.struct, declared['fields'], carried)

    @staticmethod
    def our_default(field):
        if field.default == 'null':
            return None
        if field.is_array or field.struct or field.type in ('string', 'bytes', 'records', 'uuid'):
            return ''
        if field.type == 'bool':
            return field.default == 'true'
        return int(field.default or 0)

    @staticmethod
    def fact_default(field, default):
        if default == 'null':
            return None
        if field.is_array or field.struct or field.type in ('string', 'bytes', 'records', 'uuid'):
            return default or ''
        if field.type == 'bool':
            return str(default).lower() == 'true'
        return int(str(default or 0), 0)


def digest(message):
    """Covers every attribute that Comparison checks."""
    def layout(struct):
        return [struct.versions, [[field.name, field.type, field.is_array, field.versions, field.nullable, field.tag, field.ignorable,
                                   field.inflexible, Comparison.our_default(field), field.struct and layout(field.struct)]
                                  for field in struct.fields]]
    api = message.api and [sorted(message.api.listeners), message.api.unstable]
    return hashlib.sha256(json.dumps([message.kind, message.key, message.flexible, api, layout(message)]).encode()).hexdigest()[:16]


def check_digests(digests):
    verified = json.loads(VERIFIED.read_text())
    changed = sorted(name for name in {*verified, *digests} if verified.get(name) != digests.get(name))
    if changed:
        sys.exit(f"changed since the last comparison with Kafka's definitions: {', '.join(changed)}; run {sys.argv[0]} FACTS_FOLDER")
    print(f'{len(digests)} messages have their verified digest')


def verify_changed(model, ours, digests, jars):
    verified = json.loads(VERIFIED.read_text())
    facts = {}
    for path in jars:
        with zipfile.ZipFile(path) as jar:
            for entry in jar.namelist():
                if re.search(r'common/\w+/\w+\.json$', entry):
                    fact = json.loads(re.sub(r'(?m)^\s*//.*$', '', jar.read(entry).decode()))
                    facts[fact['name']] = fact
    comparison = Comparison(model)
    for name in sorted(name for name in digests if verified.get(name) != digests[name]):
        if name not in facts:
            sys.exit(f'none of the jars defines {name}')
        comparison.message(ours[name], facts[name])
    if comparison.problems:
        sys.exit('\n'.join(comparison.problems))
    print(f'{comparison.fields} fields compared')
    VERIFIED.write_text(json.dumps(digests, indent=1) + '\n')


def main(facts_folder=None, *more_jars):
    sys.path.insert(0, str(PROTOCOL))
    import schema as model
    paths = sorted(map(str, PROTOCOL.glob('schemas/*.schema')))
    ours = {message.name: message for schema in model.read_all(paths) for message in schema.messages}
    for message in ours.values():
        message.fields = [field for field in message.fields if (field.tag or 0) < model.FIRST_OWN_TAG]
    digests = {name: digest(ours[name]) for name in sorted(ours)}
    if facts_folder is None:
        return check_digests(digests)
    if facts_folder.endswith('.jar'):
        return verify_changed(model, ours, digests, [facts_folder, *more_jars])
    files = sorted(glob.glob(os.path.join(facts_folder, '*.json')))
    if not files:
        sys.exit(f'{facts_folder} contains no JSON files')
    facts = {}
    for path in files:
        with open(path, encoding='utf-8') as file:
            for fact in json.load(file):
                if fact['validVersions'] != 'none':
                    facts[fact['name']] = fact
    comparison = Comparison(model)
    comparison.same('all', 'messages', sorted(ours), sorted(facts))
    for name in sorted(set(ours) & set(facts)):
        comparison.message(ours[name], facts[name])
    print('\n'.join(comparison.problems))
    print(f'{len(facts)} messages, {comparison.fields} fields compared, {len(comparison.problems)} differences')
    if comparison.problems or comparison.fields < 2000:
        sys.exit(1)
    VERIFIED.write_text(json.dumps(digests, indent=1) + '\n')


if __name__ == '__main__':
    main(*sys.argv[1:])
