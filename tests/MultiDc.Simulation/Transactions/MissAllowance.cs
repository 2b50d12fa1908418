namespace MultiDc.Simulation.Transactions;

/// <summary>Decides how many seeds of a sweep may miss a bound on latency, throughput or elections.</summary>
internal static class MissAllowance
{
    private const double MissRate = 0.005;
    private const double FalseAlarmRate = 0.001;

    /// <summary>A product that misses a bound in 0.5% of all seeds exceeds this number in at most one sweep of a thousand.</summary>
    public static int For(int seeds)
    {
        // The terms of the binomial distribution, as logarithms because the first ones underflow in a long sweep.
        var logTerm = seeds * Math.Log(1 - MissRate);
        var covered = Math.Exp(logTerm);
        var misses = 0;
        while (covered < 1 - FalseAlarmRate)
        {
            logTerm += Math.Log((seeds - misses) * MissRate / ((misses + 1) * (1 - MissRate)));
            covered += Math.Exp(logTerm);
            misses++;
        }

        return misses;
    }
}
