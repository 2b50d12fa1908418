using System.Runtime.CompilerServices;

namespace MultiDc.Server.Replicas;

/// <summary>
/// Prevents a deadlock of grains that call others while they are activated. Orleans 10.4.2 holds the activation's lock until the grain
/// first awaits something (<c>ActivationData.Start</c>), and a call to a grain of the same silo takes that grain's lock. So two grains that
/// are activated at the same time and call each other would wait forever, and with them every thread that calls one of them. The ring's
/// grain and its replica do that when a silo starts.
/// </summary>
internal static class UnlockedActivation
{
    /// <summary>Await this first in <see cref="Grain.OnActivateAsync"/>. The rest of the method then runs without the lock.</summary>
    public static YieldAwaitable Begin() => Task.Yield();
}
