import{b as a}from"./chunk-TED7UOAM.js";import"./chunk-UM5Y3ANV.js";import"./chunk-YPUW37VP.js";export{a as notificationsOf};
