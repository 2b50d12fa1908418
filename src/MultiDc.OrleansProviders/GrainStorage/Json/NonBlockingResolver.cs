using Newtonsoft.Json;
using Newtonsoft.Json.Serialization;

namespace MultiDc.OrleansProviders.GrainStorage.Json;

/// <summary>Fails at an unfinished task, because Newtonsoft.Json would block the grain until the task has a result.</summary>
internal class NonBlockingResolver : DefaultContractResolver
{
    protected override JsonObjectContract CreateObjectContract(Type objectType)
    {
        var contract = base.CreateObjectContract(objectType);
        if (objectType.IsAssignableTo(typeof(Task)) && contract.Properties.Contains(nameof(Task<>.Result)))
        {
            var result = contract.Properties[nameof(Task<>.Result)];
            result.ValueProvider = new FinishedResult(result.ValueProvider!);
        }

        return contract;
    }

    private sealed class FinishedResult(IValueProvider inner) : IValueProvider
    {
        public object? GetValue(object target) =>
            ((Task)target).IsCompleted ? inner.GetValue(target) : throw new JsonSerializationException("A task cannot be stored.");

        public void SetValue(object target, object? value) => inner.SetValue(target, value);
    }
}
