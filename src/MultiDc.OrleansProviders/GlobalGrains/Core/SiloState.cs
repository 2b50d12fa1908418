using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>What a silo must do next about the settings.</summary>
internal enum Duty
{
    None,

    /// <summary>Deactivate the grains that a restore holds, stop admitting them, and confirm that.</summary>
    Hold,

    /// <summary>Deactivate the grains that belong in another cluster, after a drain or when their home is back.</summary>
    MoveGrains,

    /// <summary>Look for a reason to object to a new switch.</summary>
    CheckSwitch,

    /// <summary>Deactivate the types that are being switched, while they can still call each other.</summary>
    RunRound,

    /// <summary>Stop admitting those types, end the activations that remain, and confirm the switch.</summary>
    Close,
}

/// <summary>
/// Everything that decides what a silo may do with global grains: its lease, its view of the application, and its progress in a drain or
/// a switch. It is immutable and does no I/O. <see cref="Guard.LocalSilo"/> holds the current value.
/// </summary>
internal sealed record SiloState(string Cluster, string Address, Func<GrainId, string?>? Home)
{
    // A silo that has not seen a change yet can place a grain here after the move. So grains are checked again this long after it.
    private static readonly TimeSpan[] RepeatedMoves = [TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30)];

    public ApplicationView View { get; init; } = ApplicationView.Empty;

    /// <summary>This silo's record. Null while it has no lease.</summary>
    public SiloRecord? Self { get; private init; }

    /// <summary>False until the first lease, before which the view may lack settings that this silo must obey.</summary>
    public bool HasHadLease { get; private init; }

    /// <summary>Why the last attempt to get a lease has failed.</summary>
    public Exception? LeaseFailure { get; init; }

    public bool IsStopping { get; init; }

    /// <summary>The revision of the last settings that this silo has carried out.</summary>
    public ulong Seen { get; private init; }

    /// <summary>Why the switch in those settings must not happen.</summary>
    public string? Objection { get; private init; }

    /// <summary>Null unless this silo has begun the switch that its view orders.</summary>
    public SwitchProgress? Switch => LastSwitch?.Revision == View.Revision ? LastSwitch : null;

    /// <summary>Null unless this silo monitors its links.</summary>
    public LinkReport? Links { get; init; }

    /// <summary>The holds whose grains are not active here, and will not be until the hold ends.</summary>
    public string[] ConfirmedHolds { get; private init; } = [];

    public bool IsDrained => !View.IsOpen(Cluster);

    private SwitchProgress? LastSwitch { get; init; }

    private ulong ClosedRevision { get; init; }

    private string[] ClosedHolds { get; init; } = [];

    private bool HasAdmittedSinceRound { get; init; }

    private Move? LastMove { get; init; }

    /// <summary>This silo's global types that others ran without a claim when its lease began, and that are not off yet.</summary>
    private string[] Contested { get; init; } = [];

    public string DescribeLackOfLease() =>
        $"silo {Address} of cluster '{Cluster}' has no lease in MultiDc{(LeaseFailure is { } why ? $": {why.Message}" : "")}";

    /// <summary>True if the type must not be activated here until the switch has ended.</summary>
    public bool IsClosed(GrainType type) => (ClosedRevision == View.Revision && View.Settings.IsSwitching(type))
        || (Contested is not [] && Contested.Contains(GlobalTypes.NameOf(type)) && !View.Settings.IsOff(type));

    /// <summary>True if the grain must not be activated here until a restore has ended.</summary>
    public bool IsClosedByHold(GrainId grain) => View.Holds.Count > 0 && View.FindHolds(grain).Any(ClosedHolds.Contains);

    /// <summary>True if this silo has withdrawn because it is unreachable, and another silo can take its grains of this type.</summary>
    public bool MustGiveUp(GrainType type) =>
        Self is { } self && View.IsWithdrawn(self) && !View.CandidatesFor(type)[Cluster].Contains(self);

    /// <summary>True if the type is off and stays so. Orleans alone routes its calls then.</summary>
    public bool StaysOff(GrainType type) => View.Settings.IsOff(type) && View.Settings.WillBeOff(type);

    /// <summary>A switch or a restore that began before the lease may go on without this silo, which therefore starts closed.</summary>
    /// <param name="self">The record of the new lease.</param>
    /// <param name="firstView">A view that was read after the lease was granted.</param>
    public SiloState WithLease(SiloRecord self, ApplicationView firstView) => new(Cluster, Address, Home)
    {
        View = View,
        IsStopping = IsStopping,
        Links = Links,
        Contested = Contested,
        Self = self,
        HasHadLease = true,
        ClosedRevision = firstView.Revision,
        ClosedHolds = [.. firstView.Holds.Keys],
    };

    /// <summary>Closes the types of which another silo may have copies until they are off, because a claim would exclude nothing.</summary>
    public SiloState AwaitSwitchOf(string[] globalTypes, ApplicationView view) => this with
    {
        Contested =
        [
            .. globalTypes.Intersect(DeployedClasses.AllOf(view).SelectMany(static classes => classes.Cluster))
                .Where(type => !view.Settings.IsOff(GrainType.Create(type))),
        ],
    };

    public SiloState WithoutLease() => this with { Self = null };

    /// <param name="now">A reading of a monotonic clock.</param>
    /// <param name="hasGrains">True if the silo had grains at its last report.</param>
    public Duty NextDuty(TimeSpan now, bool hasGrains)
    {
        if (View.Holds.Keys.Except(ConfirmedHolds).Any())
        {
            return Duty.Hold;
        }

        if (View.Settings.Next is null)
        {
            return IsMoveDue(now) || (IsDrained && hasGrains) ? Duty.MoveGrains : Duty.None;
        }

        if (Seen == View.Revision)
        {
            return Duty.None;
        }

        if (Switch is null)
        {
            return Duty.CheckSwitch;
        }

        return ClosedRevision == View.Revision ? Duty.Close : SwitchRounds.Next(View, Self, Switch, HasAdmittedSinceRound);
    }

    /// <summary>The grains were moved according to this view, which may be outdated by now.</summary>
    public SiloState AfterMove(ApplicationView followed, TimeSpan now)
    {
        var situation = SituationOf(followed);
        var move = LastMove?.Situation == situation ? LastMove with { Repeats = LastMove.Repeats + 1 } : new(situation, now, 0);
        return AwaitSwitchOf(Contested, followed) with { Seen = followed.Revision, Objection = null, LastMove = move };
    }

    public SiloState AfterObjection(ulong revision, string objection) => this with { Seen = revision, Objection = objection };

    /// <summary>The first round counts as busy, because other silos may not hold back new calls yet.</summary>
    public SiloState BeginSwitch(ulong revision) => this with { LastSwitch = new(revision, Round: 0, LastBusyRound: 1) };

    /// <summary>An activation that comes and goes between two rounds may have caused others.</summary>
    public SiloState AfterAdmission(GrainType type) => View.Settings.IsSwitching(type) ? this with { HasAdmittedSinceRound = true } : this;

    public SiloState BeginRound() => HasAdmittedSinceRound && LastSwitch is { } progress
        ? this with { HasAdmittedSinceRound = false, LastSwitch = progress with { LastBusyRound = progress.Round + 1 } }
        : this;

    public SiloState EndRound(bool hadActivations)
    {
        var progress = LastSwitch ?? throw new InvalidOperationException("No switch has begun.");
        var round = progress.Round + 1;
        return this with { LastSwitch = new(progress.Revision, round, hadActivations ? round : progress.LastBusyRound) };
    }

    public SiloState Close(ulong revision) => this with { ClosedRevision = revision };

    public SiloState ConfirmSwitch(ulong revision) => this with { Seen = revision, Objection = null };

    public SiloState CloseHolds(ApplicationView followed) => this with { ClosedHolds = [.. followed.Holds.Keys] };

    public SiloState ConfirmHolds(ApplicationView followed) => this with { ConfirmedHolds = [.. followed.Holds.Keys] };

    // Grains need another place only if the settings, the silos, their classes or their withdrawals change.
    private static string SituationOf(ApplicationView view)
    {
        var silos = view.Silos.Values.Select(silo => $"{silo.Id}:{view.Statuses.ContainsKey(silo.Id)}:{view.IsWithdrawn(silo)}")
            .Order(StringComparer.Ordinal);
        return $"{view.Revision} {string.Join(' ', silos)}";
    }

    private bool IsMoveDue(TimeSpan now) => LastMove is not { } last || last.Situation != SituationOf(View)
        || (last.Repeats < RepeatedMoves.Length && now - last.At > RepeatedMoves[last.Repeats]);

    private sealed record Move(string Situation, TimeSpan At, int Repeats);
}
