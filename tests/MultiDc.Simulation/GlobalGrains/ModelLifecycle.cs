using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace MultiDc.Simulation.GlobalGrains;

/// <summary>The stages of an activation, and what it takes along when it migrates.</summary>
internal sealed class ModelLifecycle : IGrainLifecycle
{
    private readonly SortedList<int, ILifecycleObserver> stages = [];
    private readonly Stack<ILifecycleObserver> started = [];
    private readonly List<IGrainMigrationParticipant> participants = [];

    public IDisposable Subscribe(string observerName, int stage, ILifecycleObserver observer)
    {
        stages.Add(stage, observer);
        return default(CancellationTokenRegistration);
    }

    public void AddMigrationParticipant(IGrainMigrationParticipant participant) => participants.Add(participant);

    public void RemoveMigrationParticipant(IGrainMigrationParticipant participant) => participants.Remove(participant);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        foreach (var observer in stages.Values)
        {
            cancellationToken.ThrowIfCancellationRequested();
            started.Push(observer);
            await observer.OnStart(cancellationToken);
        }
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested && started.TryPop(out var observer))
        {
            await observer.OnStop(cancellationToken);
        }
    }

    public IRehydrationContext Dehydrate()
    {
        var values = new MigratedValues();
        participants.ForEach(one => one.OnDehydrate(values));
        return values;
    }

    public void Rehydrate(IRehydrationContext context) => participants.ForEach(one => one.OnRehydrate(context));

    private sealed class MigratedValues : IDehydrationContext, IRehydrationContext
    {
        private readonly Dictionary<string, object?> values = [];

        public IEnumerable<string> Keys => values.Keys;

        public bool TryAddValue<T>(string key, T? value) => values.TryAdd(key, value);

        public bool TryGetValue<T>(string key, [NotNullWhen(true)] out T? value)
        {
            value = values.TryGetValue(key, out var found) ? (T?)found : default;
            return found is not null && value is not null;
        }

        public void AddBytes(string key, ReadOnlySpan<byte> value) => throw new NotSupportedException();

        public void AddBytes<T>(string key, Action<T, IBufferWriter<byte>> valueWriter, T value) => throw new NotSupportedException();

        public bool TryGetBytes(string key, out ReadOnlySequence<byte> value) => throw new NotSupportedException();
    }
}
