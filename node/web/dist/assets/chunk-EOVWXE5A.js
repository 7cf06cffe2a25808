import{ua as r,va as o}from"./chunk-Z7LO4WRR.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
