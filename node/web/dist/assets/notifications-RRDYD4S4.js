import{b as a}from"./chunk-A5SAIT6B.js";import"./chunk-HIYOMAOK.js";import"./chunk-CGKZP5AJ.js";export{a as notificationsOf};
