using MultiDc.OrleansProviders.GlobalGrains.Records;

namespace MultiDc.OrleansProviders.GlobalGrains.Core;

/// <summary>
/// Decides when the grains of a switch have finished their work. A grain that deactivates may call another grain, which is then activated,
/// possibly in a silo that was already empty. So all silos deactivate in common rounds, until one round finds nothing anywhere.
/// </summary>
internal static class SwitchRounds
{
    /// <summary>Grains that always activate each other must not keep the switch from ending.</summary>
    public const int MaxRounds = 8;

    public static Duty Next(ApplicationView view, SiloRecord? self, SwitchProgress own, bool hasNewActivations)
    {
        var lastBusyRound = own.LastBusyRound;
        foreach (var other in view.Silos.Values.Where(silo => silo.Id != self?.Id))
        {
            var progress = view.Statuses.GetValueOrDefault(other.Id)?.Switch;
            if (progress?.Revision != view.Revision)
            {
                progress = new(view.Revision, 0, 0);
            }

            // A silo whose lease began during the switch confirms without rounds.
            if (progress.Round < own.Round && view.AnswerOf(other) is null)
            {
                return Duty.None;
            }

            lastBusyRound = Math.Max(lastBusyRound, progress.LastBusyRound);
        }

        var isQuiet = lastBusyRound < own.Round && !hasNewActivations;
        return isQuiet || own.Round == MaxRounds ? Duty.Close : Duty.RunRound;
    }
}
