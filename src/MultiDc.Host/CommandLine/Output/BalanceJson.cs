using System.Text.Json;
using MultiDc.CommandLine.Commands;
using MultiDc.Grains;

namespace MultiDc.CommandLine.Output;

/// <summary>The members of a datacenter's balance in JSON.</summary>
internal static class BalanceJson
{
    public static void Write(Utf8JsonWriter json, DatacenterId datacenter, BalanceReport report)
    {
        json.WriteString("datacenter", datacenter.Value);
        json.WriteBoolean("isOn", report.IsOn);
        json.WriteNumber("movesAtOnce", report.MovesAtOnce);
        WriteNumber("bytesPerSecond", report.BytesPerSecond);
        json.WriteStartArray("silos");
        foreach (var silo in report.Silos)
        {
            json.WriteStartObject();
            json.WriteString("silo", SiloName.Of(datacenter, silo.Name).ToString());
            json.WriteNumber("replicas", silo.Replicas);
            json.WriteBoolean("isRunning", silo.IsRunning);
            json.WriteBoolean("isLeaving", silo.IsLeaving);
            json.WriteNumber("weight", silo.Weight);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartArray("moves");
        foreach (var move in report.Moves)
        {
            json.WriteStartObject();
            json.WriteString("replica", move.Replica);
            WriteSilo("from", move.From);
            WriteSilo("to", move.To);
            json.WriteString("detail", move.Detail);
            WriteNumber("copiedBytes", move.CopiedBytes);
            WriteNumber("totalBytes", move.TotalBytes);
            WriteNumber("secondsLeft", (long?)move.TimeLeft?.TotalSeconds);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteNumber("later", report.Later);
        json.WriteStartArray("stuck");
        foreach (var reason in report.Stuck)
        {
            json.WriteStringValue(reason);
        }

        json.WriteEndArray();

        void WriteNumber(string name, long? number)
        {
            if (number is { } known)
            {
                json.WriteNumber(name, known);
            }
            else
            {
                json.WriteNull(name);
            }
        }

        void WriteSilo(string name, string? silo) => json.WriteString(name, silo is null ? null : SiloName.Of(datacenter, silo).ToString());
    }
}
