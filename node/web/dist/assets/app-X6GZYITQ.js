import"./chunk-AXI4I5HF.js";
