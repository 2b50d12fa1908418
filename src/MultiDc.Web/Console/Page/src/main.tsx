import { render } from 'preact';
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
render(<Frame />, document.getElementById('console') ?? document.body);
