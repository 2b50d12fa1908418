using Microsoft.Extensions.DependencyInjection;
using MultiDc.OrleansProviders.Deadlines.Runtime;
using MultiDc.OrleansProviders.GlobalGrains.Guard;
using MultiDc.OrleansProviders.GrainStorage;
using MultiDc.OrleansProviders.OrleansInternals;
using Orleans.Core;

namespace MultiDc.OrleansProviders.Deadlines.Hosting;

/// <summary>Finds the deadlines of an activation, or explains why it can have none.</summary>
internal static class DeadlineAccess
{
    /// <exception cref="InvalidOperationException">A write of this state cannot include deadlines.</exception>
    public static GrainDeadlines Open(IStorage state, out string stateKey)
    {
        if (OrleansActivations.GrainOf(state) is not { } grain
            || grain.ActivationServices.GetRequiredService<IGrainContextAccessor>().GrainContext != grain)
        {
            throw new InvalidOperationException(
                "Deadlines must be written on the scheduler of a grain, with the IPersistentState that Orleans has given to it.");
        }

        var deadlines = Of(grain);
        var (name, storage) = OrleansActivations.PlaceOf(state);
        stateKey = (storage as MultiDcGrainStorage)?.FindKeyForDeadlines(grain.GrainId, name)
            ?? throw new InvalidOperationException(
                $"The state '{name}' of {grain.GrainId} cannot be written with deadlines. Use a MultiDc grain storage with the "
                + "Application, Keyspace and connection of global grains.");
        return deadlines;
    }

    /// <exception cref="InvalidOperationException">The grain has no handler, or is not global.</exception>
    public static GrainDeadlines Of(IGrainContext grain)
    {
        if (grain.GrainInstance is not IDeadlineHandler handler)
        {
            throw new InvalidOperationException(
                $"The grain {grain.GrainId} cannot have deadlines, because its class does not implement {nameof(IDeadlineHandler)}.");
        }

        if (grain.GetComponent<Ownership>() is not { } ownership)
        {
            throw new InvalidOperationException(
                $"The grain {grain.GrainId} cannot have deadlines, because it is not global. Configure the silo with "
                + "UseMultiDcApplication() or UseMultiDcGlobalGrains().");
        }

        var services = grain.ActivationServices;
        return ownership.Deadlines ??= new(
            new Owner(ownership, handler), services.GetRequiredService<DeadlineTimers>(), services.GetRequiredService<LocalSilo>().NewId);
    }

    private sealed class Owner(Ownership ownership, IDeadlineHandler handler) : IDeadlineOwner
    {
        public GrainId Grain => ownership.Grain;

        public ulong Claim => ownership.Revision;

        public bool IsValid => ownership.IsValid;

        public Task HandleAsync(DueDeadline deadline) => handler.OnDeadlineAsync(deadline, ownership.PatienceOf(isOfCommitProtocol: false));

        public void Deactivate() =>
            ownership.Deactivate("a change was not stored with its deadlines", DeactivationReasonCode.ApplicationError);
    }
}
