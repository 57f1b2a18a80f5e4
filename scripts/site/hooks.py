"""MkDocs hooks: the pages stay readable in a checkout, and the site works without a network."""

import json
import posixpath
import re
import shutil
from importlib import metadata
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
# Files outside docs that the manual links to. The site has them below project/.
PROJECT_FILES = ('CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md', 'bench/*/README.md', 'contrib/*.*', 'contrib/helm/volant/values.yaml')
RELATIVE_LINK = re.compile(r'(?<=\]\()[\w./@-]+(?=[#)])')
TABLE_CODE = re.compile(r'`[^`\n]*`')
# Search results by directory: guides first, and pages for developers last.
SEARCH_BOOST = {'': 1.3, 'reference': 1.0}
DEVELOPER_BOOST = 0.1


def site_path(source: str) -> str:
    """Maps a path of the repository to that of the site."""
    return source.removeprefix('docs/') if source.startswith('docs/') else f'project/{source}'


def on_files(files: Files, config: MkDocsConfig) -> Files:
    for pattern in PROJECT_FILES:
        for path in sorted(ROOT.glob(pattern)):
            files.append(File.generated(config, site_path(path.relative_to(ROOT).as_posix()), abs_src_path=str(path)))
    return files


def on_page_markdown(markdown: str, page: Page, **_: object) -> str:
    directory = posixpath.dirname(page.file.src_uri)
    source_directory = Path(page.file.abs_src_path).resolve().parent.relative_to(ROOT)
    page.meta['search'] = {'boost': SEARCH_BOOST.get(directory, DEVELOPER_BOOST)}

    def relocate(link: re.Match[str]) -> str:
        target = posixpath.normpath(source_directory / link[0])
        return posixpath.relpath(site_path(target), directory or '.')

    return '\n'.join(unescape_pipes(line) for line in RELATIVE_LINK.sub(relocate, markdown).split('\n'))


def unescape_pipes(line: str) -> str:
    """GitHub needs a backslash before a pipe in a table's code. MkDocs would print it."""
    if not line.startswith('|'):
        return line
    return TABLE_CODE.sub(lambda code: code[0].replace(r'\|', '|'), line)


def on_post_build(config: MkDocsConfig) -> None:
    site = Path(config.site_dir)
    # A page without an origin can load scripts, but no workers or JSON files; see theme/main.html.
    [worker] = site.glob('assets/javascripts/workers/search.*.js')
    (site / 'search/worker.js').write_text(f'var searchWorkerSource = {json.dumps(worker.read_text("utf-8"))}')
    (site / 'search/search_index.js').write_bytes(b'var __index = ' + (site / 'search/search_index.json').read_bytes())

    theme_license = metadata.distribution('mkdocs-material').read_text('licenses/LICENSE')
    if theme_license is None:
        raise FileNotFoundError('expected a license in the package mkdocs-material')
    (site / 'assets/LICENSE.txt').write_text(theme_license, 'utf-8')

    shutil.rmtree(site / 'assets/javascripts/lunr')  # other languages
    for unused in [*site.rglob('*.map'), *site.glob('sitemap.*'), site / '404.html']:
        unused.unlink()
