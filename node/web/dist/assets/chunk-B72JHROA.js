import{ja as r,ka as o}from"./chunk-YPUW37VP.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
