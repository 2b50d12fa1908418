import { computed } from '@preact/signals';
import { Boxes, ChartPie, Database, HeartPulse, LayoutDashboard, Server, Siren } from 'lucide-preact';
import { ApplicationsScreen } from '../screens/applications/ApplicationsScreen';
import { DataScreen } from '../screens/data/DataScreen';
import { IncidentScreen } from '../screens/incident/IncidentScreen';
import { KeyspacesScreen } from '../screens/keyspaces/KeyspacesScreen';
import { OverviewScreen } from '../screens/overview/OverviewScreen';
import { ServicesScreen } from '../screens/services/ServicesScreen';
import { SilosScreen } from '../screens/silos/SilosScreen';
import { me, seesSystem } from '../state/me';
import { route } from '../state/route';

const all = [
  { id: 'overview', name: 'Overview', needs: 'system', Icon: LayoutDashboard, View: OverviewScreen },
  { id: 'applications', name: 'Applications', needs: 'data', Icon: Boxes, View: ApplicationsScreen },
  { id: 'keyspaces', name: 'Keyspaces', needs: 'system', Icon: ChartPie, View: KeyspacesScreen },
  { id: 'data', name: 'Data', needs: 'data', Icon: Database, View: DataScreen },
  { id: 'services', name: 'Services', needs: 'services', Icon: HeartPulse, View: ServicesScreen },
  { id: 'silos', name: 'Silos', needs: 'system', Icon: Server, View: SilosScreen },
  { id: 'incident', name: 'Incident', needs: 'system', Icon: Siren, View: IncidentScreen },
] as const;

/** Operators also get the screens that are closed to them, which say what would open them. */
export const offered = computed(() => all.filter(one => seesSystem.value || me.value?.screens.includes(one.needs)));

// Every user who is not an administrator has data, but not every one has an application.
const first = computed(() => offered.value.find(one => one.id !== 'applications') ?? all[0]);

export const screen = computed(() => all.find(one => one.id === route.value[0]) ?? first.value);
