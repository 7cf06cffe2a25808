import{b as a}from"./chunk-ZV6YNKPC.js";import"./chunk-B7Y6COYK.js";import"./chunk-AXI4I5HF.js";export{a as notificationsOf};
