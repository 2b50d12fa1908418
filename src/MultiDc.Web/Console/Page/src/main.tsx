import { render } from 'preact';
import { keepFocus } from './frame/focus';
import { Frame } from './frame/Frame';
import { followInTab } from './frame/tab';
import { followSystem } from './state/live';
import { followMe } from './state/me';
import { followPlayground } from './state/playground';
import './styles/index.css';

void followMe();
void followSystem();
void followPlayground();
followInTab();
keepFocus();
render(<Frame />, document.getElementById('console') ?? document.body);
